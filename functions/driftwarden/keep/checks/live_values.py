"""Check that a resource in a patched template declares its live values, by comparing as a scan does."""

from collections.abc import Sequence
from dataclasses import replace

from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import Properties, ResourceState
from driftwarden.core.property_paths import overlaps
from driftwarden.keep.checks.offline import PropertyLocation, build_sharing_refusal, format_template_paths
from driftwarden.keep.template.changes import Action, ResourceChange
from driftwarden.keep.text.refusal import Refusal
from driftwarden.keep.values.adoption import AdoptionChecker
from driftwarden.keep.values.eligibility import KeepCandidate
from driftwarden.keep.values.pairing import normalize
from driftwarden.properties.rules.elements import iter_differing_elements
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.state.template.unknowns import fill_unknowns


class DeclarationChecker:
    """Compares declarations with the live resources of the stack that `scanner` has scanned."""

    def __init__(self, scanner: ResourceScanner) -> None:
        self._scanner = scanner
        records = scanner.state.records
        unchanged = {
            name: ResourceChange(action=Action.NONE, record=record) for name, record in records.items()
        }
        self._adoption = AdoptionChecker(scanner, unchanged, find_asset=lambda _key: None)

    def check_patched(
        self, before: ResourceState, after: ResourceState, planned: Properties, items: Sequence[KeepCandidate]
    ) -> None:
        """Raise Refusal unless a patch has the planned result, ends its findings, and causes no new one.

        Args:
            before: The resource as the file declares it without the patch.
            after: The same resource with the patch.
            planned: The properties that the patch should give it.
            items: Its findings that the patch should keep.
        """
        # A stack event supplies unknown values only for a list that has not changed, so use the planned ones.
        patched = replace(after, properties=fill_unknowns(after.properties, planned))
        _check_as_planned(patched, planned, items)

        for item in items:
            if not self.declares(item, patched):
                raise Refusal(f"A scan would still report {format_path(item.finding.path)} after the patch")

        live = items[0].result.compared.live or {}
        reported_before = self._adoption.list_differences(before, live)
        for path in self._adoption.list_differences(patched, live):
            if not overlaps(path, reported_before):
                raise Refusal(f"The patch would make {path[0]} differ from AWS in another way")

    def declares(self, item: KeepCandidate, record: ResourceState) -> bool:
        """Return whether `record`, a resource as the file declares it, has the finding's live value."""
        if self._adoption.is_declared(item.result, item.difference, record):
            return True
        return self._adoption.is_omitted(item.result.compared, item.difference, record)


def _check_as_planned(record: ResourceState, planned: Properties, items: Sequence[KeepCandidate]) -> None:
    wrong = list(
        iter_differing_elements(record.resource_type, normalize(record.properties), normalize(planned))
    )
    if not wrong:
        return
    paths = [PropertyLocation(record.logical_id, path).template_path for path in wrong]
    if any(overlaps(item.difference.path, wrong) for item in items):
        raise Refusal(f"No change to the file gives {format_template_paths(paths)} exactly the live value")
    raise build_sharing_refusal(paths)
