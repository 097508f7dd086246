"""Decide what a deployment does to each finding of one stack."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Final

from driftwarden.compare.elements import get_property, has_elements
from driftwarden.compare.siblings.owned import list_owning_siblings
from driftwarden.compare.type_rules import get_type_rules
from driftwarden.core.difference import Difference
from driftwarden.core.findings import Kind
from driftwarden.core.formatting.names import join_names
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import Path, ResourceState
from driftwarden.core.property_paths import overlaps
from driftwarden.keep.adoption import AdoptionChecker
from driftwarden.keep.changes import Action, ResourceChange
from driftwarden.predeploy.report import Verdict
from driftwarden.resources.registry import get_declaration
from driftwarden.scan.resource.result import ResourceScanResult
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.secrets.digests import digest_declaration

_MAX_NAMES: Final = 3
_DELETIONS: Final = {
    Action.REMOVE: (Verdict.ADOPTED, "the new template no longer declares the resource"),
    Action.RETAIN: (Verdict.ADOPTED, "the new template no longer declares the resource"),
    Action.REPLACE: (Verdict.OVERWRITTEN, "the deploy creates the resource again"),
    Action.UPDATE: (Verdict.DEPLOY_MAY_FAIL, "the deploy updates a resource that no longer exists"),
}
_DECLARED_ELSEWHERE: Final = {
    True: (Verdict.ADOPTED, "another resource of the new template declares it"),
    False: (Verdict.OVERWRITTEN, "another resource of the new template declares it differently"),
}
_REMOVALS: Final = {
    Action.REMOVE: (Verdict.OVERWRITTEN, "the deploy deletes the resource"),
    Action.RETAIN: (Verdict.STAYS, "the resource leaves the stack, but is retained"),
}


@dataclass(frozen=True, slots=True)
class VerdictRules:
    """The rules for one stack. `changes` has an entry for each deployed resource."""

    scanner: ResourceScanner
    changes: Mapping[str, ResourceChange]
    adoption: AdoptionChecker

    def decide(self, result: ResourceScanResult, difference: Difference) -> tuple[Verdict, str]:
        """Return the verdict on a difference, and its reason, which is not redacted."""
        change = self.changes[result.record.logical_id]
        if difference.kind is Kind.DELETED:
            decided = _DELETIONS.get(change.action)
        elif change.record is None:
            decided = _REMOVALS[change.action]
        else:
            decided = self._decide_edit(result, difference, change, change.record)
        if decided is None and change.undetermined:
            path, reason = next(iter(change.undetermined.items()))
            return Verdict.UNDETERMINED, f"{_format_names([path]) or 'the resource'} may change: {reason}"
        return decided or (Verdict.STAYS, "the deploy leaves the resource alone")

    def _decide_edit(
        self, result: ResourceScanResult, difference: Difference, change: ResourceChange, new: ResourceState
    ) -> tuple[Verdict, str] | None:
        old = self.scanner.state.records[new.logical_id]
        if old.resource_type == new.resource_type and self.adoption.is_declared(result, difference, new):
            return Verdict.ADOPTED, "the new template declares the live value"
        if change.action is Action.REPLACE:
            changed = _format_names(change.paths)
            return Verdict.OVERWRITTEN, "the deploy replaces the resource" + (changed and f" ({changed})")
        if (is_same := self.adoption.match_other_declaration(result, difference)) is not None:
            return _DECLARED_ELSEWHERE[is_same]
        if _is_redeclared(old, new, change, difference.path):
            return Verdict.OVERWRITTEN, "the new template changes this value"
        return self._decide_side_effect(old, difference.path, change)

    def _decide_side_effect(
        self, record: ResourceState, path: Path, change: ResourceChange
    ) -> tuple[Verdict, str] | None:
        if change.action is Action.UPDATE:
            changed = _format_names(change.paths) or change.cause
            reason = f"the deploy changes {changed}, and an update can resend the whole resource"
        elif writer := self._find_other_writer(record, path):
            reason = f"the deploy changes {writer}, which also writes this property"
        else:
            return None
        return Verdict.MAY_BE_OVERWRITTEN, reason

    def _find_other_writer(self, record: ResourceState, path: Path) -> str:
        """Return a changed resource that shares an edited list. With keyed elements, each writes its own."""
        shared = [p for p in get_type_rules(record.resource_type).owned_by if overlaps(p[:1], [path])]
        props = [prop for p in shared if not has_elements(prop := get_property(record.resource_type, p))]
        for name, change in self.changes.items() if props else ():
            versions = (self.scanner.state.records.get(name), change.record)
            for version in () if change.is_untouched else filter(None, versions):
                context = replace(self.scanner.context, siblings={name: version})
                if any(list_owning_siblings(record, context, prop) for prop in props):
                    return name
        return ""


def _is_redeclared(old: ResourceState, new: ResourceState, change: ResourceChange, path: Path) -> bool:
    """Return whether the part of the template that determines the value at `path` changes."""
    spec = get_declaration(old.resource_type)
    sources = [(name,) for name in (spec.derived_from.get(str(path[0]), ()) if spec else ())]
    is_written = any(overlaps(item, change.paths) for item in (path[:1], *sources)) or (
        old.stack_tags != new.stack_tags and get_property(old.resource_type, path[:-1]).is_resource_tags
    )
    # A secret or an unknown value has the same digest before and after it changes.
    return path in change.paths or (
        is_written and digest_declaration(old, path) != digest_declaration(new, path)
    )


def _format_names(paths: Iterable[Path]) -> str:
    return join_names(list(dict.fromkeys(format_path(path[:1]) for path in paths if path)), _MAX_NAMES)
