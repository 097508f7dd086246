"""Check an edit against the deployed resource, where no file is patched: for CDK apps, and in `predeploy`.

The advice must be as safe as a patch. For example, "set BillingMode to PROVISIONED" alone fails the next
deploy, because the table then needs a `ProvisionedThroughput` too.
"""

import json
from collections.abc import Iterator
from dataclasses import replace

from driftwarden.core.difference import Difference
from driftwarden.core.findings import Kind
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import ABSENT, Properties, ResourceState, StackState
from driftwarden.core.property_paths import iter_leaves, overlaps
from driftwarden.core.severity import SeverityLevel
from driftwarden.keep.checks.offline import check_schema, check_update
from driftwarden.keep.checks.releases import check_not_released
from driftwarden.keep.patching.lost_references import build_reference_refusal
from driftwarden.keep.stack_names.construct_paths import list_named_resources
from driftwarden.keep.stack_names.identifiers import AWS_TERMS, DISTINCTIVE
from driftwarden.keep.text.refusal import Refusal
from driftwarden.keep.values.eligibility import KeepCandidate, check_hazard
from driftwarden.keep.values.pairing import normalize
from driftwarden.keep.values.planning import ValuePlanner
from driftwarden.properties.rules.elements import get_element, iter_differing_elements
from driftwarden.properties.rules.hazards import find_hazard
from driftwarden.properties.rules.type_rules import get_type_rules
from driftwarden.scan.resource.scope import StackScope
from driftwarden.secrets.output.findings import mask_value
from driftwarden.wording.display import format_location


def check_without_file(scope: StackScope, item: KeepCandidate) -> list[str]:
    """Return the warnings about declaring a property's live value, as sentences that are not redacted.

    Raises:
        Refusal: The value must not simply be declared.
    """
    source = scope.state.ref.source
    record = scope.state.records[item.finding.logical_id]
    check_hazard(find_hazard(record.resource_type, item.difference.path, source, record.properties))
    check_not_released(scope, record, item.difference)
    _check_references(scope.state, record, item.difference)

    planner = ValuePlanner(record, item.result.compared.live or {}, scope.context)
    planned = planner.plan([item.difference])
    notes = check_update(record, planned, source)
    try:
        check_schema(record, replace(record, properties=planned))
    except Refusal:
        names = get_type_rules(record.resource_type).schema.root.properties
        edits = [
            edit
            for edit in item.result.differences
            if edit.path[0] in names and edit.kind is not Kind.ADDITION
        ]
        check_schema(record, replace(record, properties=planner.plan(edits)))
        notes.append(
            f"{format_location(item.finding)} is valid only together with the resource's other edits."
        )
    return [*notes, *_describe_dependents(record, planned, item)]


def _describe_dependents(record: ResourceState, planned: Properties, item: KeepCandidate) -> Iterator[str]:
    """Yield a sentence for each other property that must change together with the edited property."""
    baseline = item.result.compared.masking_baseline
    critical = [edit.path for edit in item.result.findings if edit.severity.level is SeverityLevel.CRITICAL]
    for path in iter_differing_elements(record.resource_type, record.properties, planned):
        if overlaps(path, [item.difference.path]):
            continue
        value = get_element(record.resource_type, planned, path)
        shown = item.result.compared.mask_path(Difference(path=path))
        step = f"remove {format_path(shown)}"
        if overlaps(path, critical):
            step = f"{format_path(shown)} must change, but that edit is critical. First find out who made it"
        elif value is not ABSENT:
            step = f"set {format_path(shown)} to {json.dumps(mask_value(path, value, baseline, record))}"
        yield f"Together with {format_location(item.finding)}, {step}."


def _check_references(state: StackState, record: ResourceState, difference: Difference) -> None:
    """Refuse a literal that takes the place of a dynamic reference, or of a reference to a resource."""
    declared = _list_texts(get_element(record.resource_type, record.properties, difference.path))
    old = _list_texts(difference.expected)
    new = _list_texts((difference.unhashed or difference).live)
    removed = old - new
    added = new - old
    # An expected text that the template lacks is what a dynamic reference resolved to.
    if added and removed - declared and any("{{resolve:" in text for text in declared):
        raise Refusal("The value comes from a dynamic reference", "Change it in the service that stores it")

    if not any(DISTINCTIVE.fullmatch(text) and not AWS_TERMS.fullmatch(text) for text in added):
        return  # Nothing that was added can be an id.
    successors = {other.resource_type for other in list_named_resources(new, state.records.values())}
    for other in list_named_resources(removed & declared, state.records.values()):
        if other.logical_id in record.dependencies and other.resource_type not in successors:
            raise build_reference_refusal(other.logical_id, f"the definition of {other.logical_id}")


def _list_texts(value: object) -> set[str]:
    return {str(leaf) for _, leaf in iter_leaves(normalize(value)) if leaf is not ABSENT}
