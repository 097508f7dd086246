"""Patch a template so that it declares live values.

For each group of findings, `values.py` computes the new properties, `expressions.py` finds the places that
supply them, and `text.py` changes the text. The result is resolved again, and used only if it passes the
checks of this module.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

from driftwarden.compare.elements import get_element, get_property, iter_differing_elements, unwrap_pair
from driftwarden.compare.type_rules import get_type_rules
from driftwarden.compare.validation import list_template_violations
from driftwarden.core.formatting.names import join_names
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.grouping import group_by
from driftwarden.core.model import ABSENT, Path, Properties, ResourceState
from driftwarden.core.property_paths import get_value, is_within, iter_leaves, overlaps
from driftwarden.core.unknown_values import has_masked
from driftwarden.keep.adoption import AdoptionChecker
from driftwarden.keep.changes import Action, ResourceChange, allows_replacement, requires_replacement
from driftwarden.keep.declarations import DeclarationComparer
from driftwarden.keep.draft import Draft
from driftwarden.keep.eligibility import (
    Candidate,
    build_replacement_refusal,
    build_secret_refusal,
    check_variables,
)
from driftwarden.keep.expressions import ExpressionEditor
from driftwarden.keep.identifiers import StackIdentifiers
from driftwarden.keep.references import ReferenceBuilder
from driftwarden.keep.refusal import Refusal
from driftwarden.keep.sam import SamSource, is_sam
from driftwarden.keep.text import Edit
from driftwarden.keep.values import ValuePlanner, normalize
from driftwarden.resources.registry import get_declaration
from driftwarden.resources.schema import get_schema
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.secrets import ResolvedBaseline, mask_value
from driftwarden.state.template.evaluator import is_function
from driftwarden.state.template.parser import TemplateError
from driftwarden.state.template.unknowns import fill_unknowns

_MAX_NAMES: Final = 5
_SHARED_SECTIONS: Final = ("Parameters", "Mappings", "Conditions", "Rules")
_INDEX_NOTE: Final = (
    "An ordinary update of {name} can fail, because the index exists. Use a drift-aware change set."
)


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
        self.draft = self._original = draft
        self.notes: list[str] = []
        self._scanner, self._records = scanner, scanner.state.records
        unchanged = {name: ResourceChange(action=Action.NONE, record=r) for name, r in self._records.items()}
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
        _check_direct(record, item)
        check_variables(item, self._identifiers.remove)
        return False

    def needs_parameter(self, item: Candidate) -> bool:
        """Return whether a kept value depends on a new parameter value."""
        if not self.draft.parameters:
            return False
        record, path = self._records[item.finding.logical_id], item.difference.path
        drafts = (self.draft, Draft(self.draft.text, {}, self.draft.stack))
        new, old = (get_element(record.resource_type, d.resolve(record).properties, path) for d in drafts)
        return bool(new != old)

    def _check_deployed(self, logical_id: str, path: Path) -> None:
        deployed = self._records[logical_id]
        old, new = (
            normalize(get_element(deployed.resource_type, record.properties, path))
            for record in (deployed, self._original.resolve(deployed))
        )
        changes = DeclarationComparer(compares_text=True, original_texts=new).iter_changes(old, new)
        if any(is_certain for _, is_certain in changes):
            raise Refusal(
                f"The file has an undeployed change of {format_path(path)}", "Choose a value by hand"
            )

    def keep(self, items: Sequence[Candidate]) -> None:
        """Add the findings to `draft`, or else to `refused`."""
        self._pending = list(items)
        for group in group_by(items, lambda item: item.finding.logical_id).values():
            dependent = [item for item in group if not item.is_independent]
            for other in list(self._refused):
                if other.is_selected and not other.is_independent and other.result is group[0].result:
                    self._refuse(dependent, _build_waiting_refusal(other))
            if len(group) == len(dependent) or len(group) == 1 or self._try(group):
                for part in (dependent, *([item] for item in group if item.is_independent)):
                    if refusal := self._try(part):
                        self._refuse(part, refusal)

    def _refuse(self, items: Sequence[Candidate], refusal: Refusal) -> None:
        self._refused.update({item: refusal for item in items if item in self._pending})
        self._pending = [item for item in self._pending if item not in items]

    def _try(self, items: Sequence[Candidate]) -> Refusal | None:
        """Keep all of the pending findings, or none."""
        items = [item for item in items if item in self._pending]
        try:
            if items:
                self._patch(items)
        except TemplateError:
            return Refusal("No edit was found that declares this value and leaves the template valid")
        except Refusal as refusal:
            # A shared parameter, mapping entry or anchor can change if all of its values were edited alike.
            others = [item for item in self._pending if item not in items]
            partners = [item for item in others if overlaps(_locate(item), refusal.side_effects)]
            partners += [
                item
                for item in others
                if item not in partners and not item.is_independent
                if any(item.result is other.result and not other.is_independent for other in partners)
            ]
            return refusal if not partners or self._try([*items, *partners]) else None
        self._pending = [item for item in self._pending if item not in items]
        return None

    def _patch(self, items: Sequence[Candidate]) -> None:
        draft, notes, targets = self.draft, list[str](), {}
        groups = group_by(items, lambda item: item.finding.logical_id)
        for name, group in groups.items():
            record = draft.resolve(self._records[name])
            planner = ValuePlanner(record, group[0].result.live or {}, self._scanner.context)
            targets[name] = planner.plan([item.difference for item in group])
            editor = self._edit(draft, record, targets[name])
            if editor.parameters and self._scanner.state.ref.root != self._scanner.state.ref:
                reason = f"The parent stack passes the parameter {', '.join(editor.parameters)}"
                raise Refusal(reason, "Change it in the parent's template")
            patched = Draft(editor.apply(draft.text), {**draft.parameters, **editor.parameters}, draft.stack)
            _check_anchors(draft, patched, editor.edits)
            draft = patched
            notes += editor.notes
        edited = []
        for name, group in groups.items():
            before, after = (version.resolve(self._records[name]) for version in (self.draft, draft))
            self._check_scope(before, targets[name], group)
            notes += _check_update(before, targets[name], self._scanner)
            self._check_values(after, targets[name], group)
            _check_schema(before, after)
            changed = iter_differing_elements(before.resource_type, before.properties, targets[name])
            edited += [("Resources", name, "Properties", *path) for path in changed]
        self._check_inherited_references(draft, edited)
        self._identifiers.check_second_stack(self.draft, draft)
        self.notes += [*notes, *self._check_other_values(draft, edited)]
        self.draft = draft

    def _edit(self, draft: Draft, record: ResourceState, target: Properties) -> ExpressionEditor:
        name, old = record.logical_id, record.properties
        editor = ExpressionEditor(draft, ReferenceBuilder(draft, self._identifiers, name).build)
        path: Path = ("Resources", name, "Properties")
        if is_sam(draft.source, name):
            source = SamSource(draft.source, name, record.resource_type, draft.evaluator.evaluate)
            path, old, target = source.path, source.own, source.convert(old, target)
        expression = get_value(draft.source.document, path)
        editor.change(path, expression, old, ABSENT if old and not target else target)
        return editor

    def _check_inherited_references(self, draft: Draft, edited: Sequence[Path]) -> None:
        """A new property of a SAM resource overrides `Globals`, which can have a reference for it."""
        for path in (path for path in edited if is_sam(draft.source, str(path[1]))):
            name = str(path[1])
            resources = (version.template.resources[name] for version in (self.draft, draft))
            old, new = (unwrap_pair(get_element(r["Type"], r.get("Properties"), path[3:])) for r in resources)
            if is_function(old) and new is not ABSENT:
                ReferenceBuilder(self.draft, self._identifiers, name).check(new, old)

    def _check_scope(self, record: ResourceState, target: Properties, items: Sequence[Candidate]) -> None:
        """A whole block or a dependent field must not bring in what was refused, or undo a change."""
        kind, result = record.resource_type, items[0].result
        for other in (item for item in self._refused if item.result is result and item.difference.path):
            old, new = (
                get_element(kind, side, other.difference.path) for side in (record.properties, target)
            )
            if old != new:
                raise _build_waiting_refusal(other)
        baseline = result.resolved_baseline or ResolvedBaseline(values={})
        for path in iter_differing_elements(kind, record.properties, target):
            if has_masked(mask_value(path, get_element(kind, target, path), baseline, record)):
                raise build_secret_refusal()
            self._check_deployed(record.logical_id, path)

    def _check_values(self, record: ResourceState, target: Properties, items: Sequence[Candidate]) -> None:
        """Check that the patched file resolves to the planned properties, and that they are the live ones."""
        resolved = normalize(fill_unknowns(record.properties, target))
        if wrong := list(iter_differing_elements(record.resource_type, resolved, normalize(target))):
            paths = [("Resources", record.logical_id, "Properties", *path) for path in wrong]
            if not any(overlaps(item.difference.path, wrong) for item in items):
                raise _build_sharing_refusal(paths)
            raise Refusal(f"No edit of the file gives {_format_paths(paths)} exactly the live value")
        # A stack event supplies unknown values only for a list that has not changed.
        filled = replace(record, properties=fill_unknowns(record.properties, target))
        for item in items:
            if not self._declares(item, filled):
                raise Refusal(f"A scan would still report {format_path(item.finding.path)} after the patch")
        live = items[0].result.live or {}
        known = self._adoption.list_differences(self.draft.resolve(record), live)
        if added := [
            path for path in self._adoption.list_differences(filled, live) if not overlaps(path, known)
        ]:
            raise Refusal(f"The patch would make {added[0][0]} differ from AWS in another way")

    def _declares(self, item: Candidate, record: ResourceState) -> bool:
        result, difference = item.result, item.difference
        if get_element(record.resource_type, record.properties, difference.path) is not ABSENT:
            return self._adoption.is_declared(result, difference, record)
        # No comparison can confirm a removal if it does not report the property as an undeclared value.
        planned = ValuePlanner(record, result.live or {}, self._scanner.context).plan([difference])
        if get_element(record.resource_type, planned, difference.path) is ABSENT:
            return not self._adoption.differs(record, result.live or {}, difference)
        return self._adoption.is_declared(result, difference, record)

    def _check_other_values(self, draft: Draft, edited: Sequence[Path]) -> Iterator[str]:
        """Refuse if anything else changes, except for what SAM derives from `Tags` and `Tracing`."""
        changed = [path for path in self.draft.list_changes(draft) if not overlaps(path, edited)]
        generated = [name for name in draft.template.resources if name not in draft.source.resources]
        added = [name for name in generated if name not in self.draft.template.resources]
        for _, owner, *_ in edited:
            if any(name.startswith(f"{owner}Version") for name in added):
                reason = f"{owner} has AutoPublishAlias, so a deploy would move its alias to a new version"
                raise Refusal(reason, "If the alias should get this value too, edit the file by hand")
        derived = [
            ("Resources", name, "Properties", effect)
            for name in generated
            for cause, effect in (("Tags", "Tags"), ("TracingConfig", "ManagedPolicyArns"))
            if any(path[3] == cause and name != path[1] and name.startswith(str(path[1])) for path in edited)
        ]
        if others := [path for path in changed if not is_within(path, derived)]:
            raise _build_sharing_refusal(others)
        if changed:
            yield f"SAM also updates {_format_paths(changed)}."


def _check_direct(record: ResourceState, item: Candidate) -> None:
    """Refuse a property whose value comes from AWS or from another property, such as a document in S3."""
    name, spec = str(item.difference.path[0]), get_declaration(record.resource_type)
    rules, prop = get_type_rules(record.resource_type), get_property(record.resource_type, (name,))
    if (
        prop.declaration.element_key
        and name not in record.properties
        and prop.get_default(resource={}) not in (ABSENT, [])
    ):
        # For example, the reader omits a security group's default outbound rule while no rule is declared.
        raise Refusal(f"Declaring {name} removes its default elements", "Declare all that you need by hand")
    sources = [rules.alternates.get(name), rules.substitutions.get(name)]
    for expansion in spec.expansions if spec and name not in record.properties else ():
        sources += expansion.sources if name in expansion.targets else ()
    if source := next((other for other in sources if other and record.properties.get(other)), None):
        raise Refusal(f"The file defines the value through {source}", "Edit that property or its document")


def _check_anchors(before: Draft, after: Draft, edits: Sequence[Edit]) -> None:
    """Refuse if an anchor also changes what only other stacks read, such as another mapping entry."""
    # Adding or removing an element moves the others.
    shifts = [edit for edit in edits if edit.mode == "insert" or edit.value is ABSENT]
    edited = [e.path[:-1] if e in shifts and isinstance(e.path[-1], int) else e.path for e in edits]
    old, new = ({*iter_leaves(draft.source.document)} for draft in (before, after))
    changed = sorted({path for path, _ in old ^ new if not overlaps(path, edited)}, key=str)
    if others := [path for path in changed if path[0] in _SHARED_SECTIONS or "Fn::If" in path]:
        raise _build_sharing_refusal(others)


def _check_update(record: ResourceState, target: Properties, scanner: ResourceScanner) -> Iterator[str]:
    """Refuse a replacement, and yield the warnings about the update."""
    old, new = ({*iter_leaves(normalize(side))} for side in (record.properties, target))
    name, paths = record.logical_id, [path for path, _ in old ^ new]
    if requires_replacement(record.resource_type, paths, scanner.state.ref.source):
        raise build_replacement_refusal()
    if allows_replacement(record.resource_type, paths):
        yield f"Some changes of this property replace {name}. Review a change set before you deploy."
    if any(path[0] == "GlobalSecondaryIndexes" and path[-1] == "IndexName" for path in paths):
        yield _INDEX_NOTE.format(name=name)


def _check_schema(before: ResourceState, after: ResourceState) -> None:
    if schema := get_schema(before.resource_type):
        old, new = (list_template_violations(schema, record.properties) for record in (before, after))
        if added := [problem for problem in new if new.count(problem) > old.count(problem)]:
            raise Refusal(f"The patch would violate the registry schema: {added[0]}")


def _locate(item: Candidate) -> Path:
    return ("Resources", item.finding.logical_id, "Properties", *item.difference.path)


def _format_paths(paths: Sequence[Path]) -> str:
    names = (
        f"{path[1]}:{format_path(path[3:])}"
        if path[2:3] == ("Properties",)
        else format_path(path[:3] if path[0] == "Mappings" else path[:2])
        for path in paths
    )
    return join_names(list(dict.fromkeys(names)), _MAX_NAMES)


def _build_sharing_refusal(paths: Sequence[Path]) -> Refusal:
    reason = f"The parameter, mapping entry, anchor or SAM property also supplies {_format_paths(paths)}"
    return Refusal(
        reason, "Give this resource a value of its own, or make the same edit to the others", paths
    )


def _build_waiting_refusal(other: Candidate) -> Refusal:
    reason = f"It may depend on {format_path(other.finding.path)}, which is not kept"
    return Refusal(reason, "Keep or revert that finding first, or select an independent one with --only")
