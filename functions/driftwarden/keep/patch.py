"""Patch a template so that it declares live values.

Suppose that the file has `DelaySeconds: !If [IsProd, 1, 0]`, and the production queue's live value is 9.

1. `values.py` computes the "target", which is all properties that the queue must have: `{DelaySeconds: 9}`.
2. `expressions.py` finds the place that supplies the value, which is the first branch.
3. `text.py` changes that `1` to `9`.
4. The patched file is resolved again. It is used only if it declares the live value, and changes nothing
   else. The checks that need the scan are here, and the others are in `checks.py`.

Terms:
    draft: One version of the file, resolved with the deployed stack's inputs.
    candidate: A finding, with the scan `result` of its resource. Those of one resource share that object.
    pending: Passed to `keep`, and neither kept nor refused yet.
    side effect: A value that a patch changes unintentionally, for example through a shared parameter.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from driftwarden.compare.elements import get_element, iter_differing_elements, unwrap_pair
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.grouping import group_by
from driftwarden.core.model import ABSENT, Path, Properties, ResourceState
from driftwarden.core.property_paths import get_value, overlaps
from driftwarden.core.unknown_values import has_masked
from driftwarden.keep.adoption import AdoptionChecker
from driftwarden.keep.changes import Action, ResourceChange
from driftwarden.keep.checks import (
    PropertyLocation,
    build_sharing_refusal,
    check_anchors,
    check_directly_declared,
    check_schema,
    check_side_effects,
    check_update,
    format_template_paths,
)
from driftwarden.keep.declarations import DeclarationComparer
from driftwarden.keep.draft import Draft
from driftwarden.keep.eligibility import Candidate, build_secret_refusal, check_variables
from driftwarden.keep.expressions import ExpressionEditor
from driftwarden.keep.pairing import normalize
from driftwarden.keep.references import ReferenceBuilder
from driftwarden.keep.refusal import Refusal
from driftwarden.keep.sam import SamSource, is_sam
from driftwarden.keep.stack_identifiers import StackIdentifiers
from driftwarden.keep.values import ValuePlanner
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.secrets import ResolvedBaseline, mask_value
from driftwarden.state.template.evaluator import is_function
from driftwarden.state.template.parser import TemplateError
from driftwarden.state.template.unknowns import fill_unknowns


class Patcher:
    """Builds the patch of one file. Contains secrets.

    Args:
        draft: The file as it is.
        scanner: The scanner of its stack.
        refused: The findings that no patch may contain, with their reasons. Further refusals are added.

    Attributes:
        draft: The file with all edits that have passed the checks.
        notes: What the user should know about those edits.
    """

    def __init__(self, draft: Draft, scanner: ResourceScanner, refused: dict[Candidate, Refusal]) -> None:
        self.draft = draft
        self._original = draft
        self.notes: list[str] = []
        self._scanner = scanner
        self._records = scanner.state.records
        unchanged = {
            name: ResourceChange(action=Action.NONE, record=record) for name, record in self._records.items()
        }
        self._adoption = AdoptionChecker(scanner, unchanged, lambda _key: None)
        self._identifiers = StackIdentifiers(draft, self._records)
        self._refused = refused
        self._pending: list[Candidate] = []

    def is_declared(self, item: Candidate) -> bool:
        """Return whether the unpatched file has the live value. Raises Refusal if it cannot be patched."""
        record = self._original.resolve(self._records[item.finding.logical_id])
        if self._declares(item, record):
            return True
        self._check_deployed(record.logical_id, item.difference.path)
        check_directly_declared(record, item)
        check_variables(item, self._identifiers.remove)
        return False

    def needs_parameter(self, item: Candidate) -> bool:
        """Return whether a kept value depends on a new parameter value."""
        if not self.draft.parameters:
            return False
        record = self._records[item.finding.logical_id]
        path = item.difference.path

        without_parameters = Draft(self.draft.text, {}, self.draft.stack)
        new = get_element(record.resource_type, self.draft.resolve(record).properties, path)
        old = get_element(record.resource_type, without_parameters.resolve(record).properties, path)
        return bool(new != old)

    def _check_deployed(self, logical_id: str, path: Path) -> None:
        """Refuse to overwrite a change that the user has made in the file, but not deployed."""
        deployed = self._records[logical_id]
        in_file = self._original.resolve(deployed)
        old = normalize(get_element(deployed.resource_type, deployed.properties, path))
        new = normalize(get_element(deployed.resource_type, in_file.properties, path))

        comparer = DeclarationComparer(compares_text=True, has_lossy_text=True, original_texts=new)
        changes = comparer.iter_changes(old, new)
        if any(is_certain for _, is_certain in changes):
            raise Refusal(
                f"The file has an undeployed change of {format_path(path)}", "Choose a value by hand"
            )

    def keep(self, items: Sequence[Candidate]) -> None:
        """Add the findings to `draft`, or else to `refused`."""
        self._pending = list(items)
        for group in group_by(items, lambda item: item.finding.logical_id).values():
            self._keep_resource(group)

    def _keep_resource(self, items: Sequence[Candidate]) -> None:
        """Keep the findings of one resource.

        An independent finding, such as a tag, can be kept alone. The others may be valid only in
        combination, so they are kept or refused together.
        """
        independent = [item for item in items if item.is_independent]
        dependent = [item for item in items if not item.is_independent]
        for other in list(self._refused):
            if other.is_selected and not other.is_independent and other.result is items[0].result:
                self._refuse(dependent, _build_dependency_refusal(other))

        # Try one patch for everything first, and then one for each part.
        has_several_parts = bool(independent) and len(items) > 1
        if has_several_parts and self._try_keep(items) is None:
            return
        parts = [dependent] + [[item] for item in independent]
        for part in parts:
            if refusal := self._try_keep(part):
                self._refuse(part, refusal)

    def _refuse(self, items: Sequence[Candidate], refusal: Refusal) -> None:
        self._refused.update({item: refusal for item in items if item in self._pending})
        self._pending = [item for item in self._pending if item not in items]

    def _try_keep(self, items: Sequence[Candidate]) -> Refusal | None:
        """Keep all of the findings that are still pending and return None, or keep none and return why."""
        items = [item for item in items if item in self._pending]
        if not items:
            return None

        try:
            self._patch(items)
        except TemplateError:
            return Refusal("No edit was found that declares this value and leaves the template valid")
        except Refusal as refusal:
            # A shared parameter, mapping entry or anchor can change if all of its values were edited alike.
            affected = self._list_affected(items, refusal.side_effects)
            if affected and self._try_keep([*items, *affected]) is None:
                return None
            return refusal

        self._pending = [item for item in self._pending if item not in items]
        return None

    def _list_affected(self, items: Sequence[Candidate], side_effects: Sequence[Path]) -> list[Candidate]:
        """Return the other pending findings at the side effects, and those that must be kept with them."""
        others = [item for item in self._pending if item not in items]
        affected = [item for item in others if overlaps(item.template_path, side_effects)]
        dependent = [item for item in affected if not item.is_independent]
        for item in others:
            if item in affected or item.is_independent:
                continue
            if any(item.result is other.result for other in dependent):
                affected.append(item)
        return affected

    def _patch(self, items: Sequence[Candidate]) -> None:
        """Replace `draft` with one that declares the findings. If an error is raised, nothing has changed."""
        groups = group_by(items, lambda item: item.finding.logical_id)
        patched = self.draft
        notes: list[str] = []

        # 1. Edit each resource.
        targets = {}
        for logical_id, group in groups.items():
            record = patched.resolve(self._records[logical_id])
            planner = ValuePlanner(record, group[0].result.live or {}, self._scanner.context)
            targets[logical_id] = planner.plan([item.difference for item in group])
            editor = self._collect_edits(patched, record, targets[logical_id])
            patched = self._apply_edits(patched, editor)
            notes += editor.notes

        # 2. Check each resource. One edit can affect several, so this needs all edits.
        edited = []
        for logical_id, group in groups.items():
            target = targets[logical_id]
            before = self.draft.resolve(self._records[logical_id])
            after = patched.resolve(self._records[logical_id])
            self._check_scope(before, target, group)
            notes += check_update(before, target, self._scanner.state.ref.source)
            self._check_values(after, target, group)
            check_schema(before, after)
            for path in iter_differing_elements(before.resource_type, before.properties, target):
                edited.append(PropertyLocation(logical_id, path))

        # 3. Check the rest of the file, and its other stacks.
        self._check_inherited_references(patched, edited)
        self._identifiers.check_second_stack(self.draft, patched)
        notes += check_side_effects(self.draft, patched, edited)

        self.notes += notes
        self.draft = patched

    def _collect_edits(self, draft: Draft, record: ResourceState, target: Properties) -> ExpressionEditor:
        """Return an editor with the edits that give a resource the target properties."""
        logical_id = record.logical_id
        path: Path = ("Resources", logical_id, "Properties")
        old = record.properties
        new: Any = target
        if is_sam(draft.source, logical_id):
            source = SamSource(draft.source, logical_id, record.resource_type, draft.evaluator.evaluate)
            path = source.path
            old = source.own
            new = source.convert(record.properties, target)
        if old and not new:
            new = ABSENT  # The key `Properties` is removed with the last property.

        references = ReferenceBuilder(draft, self._identifiers, logical_id)
        editor = ExpressionEditor(draft, references.build)
        editor.change(path, get_value(draft.source.document, path), old, new)
        return editor

    def _apply_edits(self, draft: Draft, editor: ExpressionEditor) -> Draft:
        ref = self._scanner.state.ref
        is_nested = ref.root != ref
        if editor.parameters and is_nested:
            reason = f"The parent stack passes the parameter {', '.join(editor.parameters)}"
            raise Refusal(reason, "Change it in the parent's template")

        patched = Draft(editor.apply(draft.text), {**draft.parameters, **editor.parameters}, draft.stack)
        check_anchors(draft, patched, editor.edits)
        return patched

    def _check_inherited_references(self, patched: Draft, edited: Sequence[PropertyLocation]) -> None:
        """Refuse a literal in a SAM resource that overrides a reference in `Globals`."""
        for location in edited:
            if not is_sam(patched.source, location.logical_id):
                continue
            old = _get_expression(self.draft, location)
            new = _get_expression(patched, location)
            if is_function(old) and new is not ABSENT:
                ReferenceBuilder(self.draft, self._identifiers, location.logical_id).check(new, old)

    def _check_scope(self, record: ResourceState, target: Properties, items: Sequence[Candidate]) -> None:
        """Check all that the target changes, which can include a whole block or a dependent field.

        It must not contain a refused finding or a secret, or overwrite an undeployed change.
        """
        resource_type = record.resource_type
        result = items[0].result
        for refused in self._refused:
            path = refused.difference.path
            if refused.result is not result or not path:
                continue
            declared = get_element(resource_type, record.properties, path)
            planned = get_element(resource_type, target, path)
            if declared != planned:
                raise _build_dependency_refusal(refused)

        baseline = result.resolved_baseline or ResolvedBaseline(values={})
        for path in iter_differing_elements(resource_type, record.properties, target):
            value = get_element(resource_type, target, path)
            if has_masked(mask_value(path, value, baseline, record)):
                raise build_secret_refusal()
            self._check_deployed(record.logical_id, path)

    def _check_values(self, record: ResourceState, target: Properties, items: Sequence[Candidate]) -> None:
        """Check that the patched file resolves to the planned properties, and that they are the live ones."""
        resolved = normalize(fill_unknowns(record.properties, target))
        if wrong := list(iter_differing_elements(record.resource_type, resolved, normalize(target))):
            paths = [("Resources", record.logical_id, "Properties", *path) for path in wrong]
            if not any(overlaps(item.difference.path, wrong) for item in items):
                raise build_sharing_refusal(paths)
            raise Refusal(f"No edit of the file gives {format_template_paths(paths)} exactly the live value")

        # A stack event supplies unknown values only for a list that has not changed.
        filled = replace(record, properties=fill_unknowns(record.properties, target))
        for item in items:
            if not self._declares(item, filled):
                raise Refusal(f"A scan would still report {format_path(item.finding.path)} after the patch")

        live = items[0].result.live or {}
        known = self._adoption.list_differences(self.draft.resolve(record), live)
        for path in self._adoption.list_differences(filled, live):
            if not overlaps(path, known):
                raise Refusal(f"The patch would make {path[0]} differ from AWS in another way")

    def _declares(self, item: Candidate, record: ResourceState) -> bool:
        """Return whether `record`, a resource as a draft declares it, has the finding's live value."""
        result = item.result
        difference = item.difference
        if get_element(record.resource_type, record.properties, difference.path) is not ABSENT:
            return self._adoption.is_declared(result, difference, record)

        # The file omits the property. If that is the way to declare the live value, it is enough that a scan
        # reports nothing. `is_declared` also needs the scan to report the old value, which it may not do.
        planned = ValuePlanner(record, result.live or {}, self._scanner.context).plan([difference])
        if get_element(record.resource_type, planned, difference.path) is ABSENT:
            return not self._adoption.differs(record, result.live or {}, difference)
        return self._adoption.is_declared(result, difference, record)


def _get_expression(draft: Draft, location: PropertyLocation) -> Any:
    """Return the unresolved value of a property after the SAM transform."""
    resource = draft.template.resources[location.logical_id]
    return unwrap_pair(get_element(resource["Type"], resource.get("Properties"), location.path))


def _build_dependency_refusal(other: Candidate) -> Refusal:
    reason = f"It may depend on {format_path(other.finding.path)}, which is not kept"
    return Refusal(reason, "Keep or revert that finding first, or select an independent one with --only")
