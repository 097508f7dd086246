"""Combine what the steps of a scan decided about one resource into one decision per path.

A live value about which no step decided anything is "not checked".

This is the output of `--why`. A decision has a verdict, and a `rule`: the sentence that gives its reason.

`Verdict.is_accepted` (`accepted` in JSON) means that a value was checked and is fine, for whatever reason.
A person's acceptance of a finding is only one such reason, and is a `suppression` here.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any, Final, NamedTuple

from driftwarden.compare.canonical.document import try_parse_json
from driftwarden.compare.explain import Decision, Verdict
from driftwarden.compare.rules import PropertyContext, get_root_context
from driftwarden.core.difference import Difference
from driftwarden.core.findings import GapCause, Kind, Source, SuppressionKind
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import Path
from driftwarden.core.property_paths import is_within, overlaps
from driftwarden.core.redacted import PrintedPath
from driftwarden.resources.registry import find_source_file, get_declaration
from driftwarden.resources.spec.comparison import ComparisonKind, KeyedList
from driftwarden.scan.evaluate.evaluation import describe_ownership
from driftwarden.scan.resource.result import ResourceScanResult

_UNCHECKED_RULE: Final = "The value is undeclared, and no default, snapshot or capture says what to expect."
_RULES_BY_KIND: Final = {
    Kind.UNDECLARED: "The value is undeclared and is not an AWS default",
    Kind.ADDITION: "This stack does not declare it",
    Kind.TEMPLATE_MISMATCH: "Template mismatch: the live value equals cdkd's capture, but not the template",
}
_REASONS_BY_CAUSE: Final = {
    GapCause.MASKED: "The state has a mask in place of the value",
    GapCause.UNLISTED: "The children could not be listed",
}
_SCHEMA: Final = "the registry schema"
_VALUE_RULES_ORIGIN: Final = "compare/values.py"
"""The `Decision.origin` of the rules about single values, such as that "5" equals 5."""


class Explanation(NamedTuple):
    """A redacted decision. `source` is where its rule is defined, or where one would be added."""

    path: PrintedPath
    verdict: Verdict
    rule: str
    source: str = ""
    evidence: str = ""

    def __str__(self) -> str:
        text = f"{self.path}: {self.verdict}. {self.rule}"
        if origin := [part for part in (self.source, self.evidence) if part]:
            text += f" [{': '.join(origin)}]"
        return text

    def to_json(self) -> dict[str, object]:
        """Return the object that `compare --why` prints."""
        fields = {"path": self.path, "decision": self.verdict.value, "accepted": self.verdict.is_accepted}
        optional = {"rule": self.rule, "declared": self.source, "evidence": self.evidence}
        return {**fields, **{name: text for name, text in optional.items() if text}}


def explain_result(result: ResourceScanResult) -> list[Explanation]:
    """Return the decision about each value of a resource that was scanned with `records_decisions`."""
    root = get_root_context(result.record.resource_type)
    decisions = _merge(_collect_decisions(result, root))

    printed = {item.path: item.printed_path or result.mask_path(item) for item in result.differences}
    explanations = []
    for decision in decisions:
        path = printed.get(decision.path) or result.mask_path(Difference(path=decision.path))
        explanations.append(_build_explanation(format_path(path), root, decision))
    return sorted(explanations)


def _collect_decisions(result: ResourceScanResult, root: PropertyContext) -> list[Decision]:
    """Return the decisions of three sources, in order of precedence.

    1. The scan's result: its differences, and its gaps (the values that it could not compare).
    2. What the comparison rules recorded, outside the paths of 1.
    3. "Not checked", for each remaining live value.
    """
    from_result = [_explain_difference(item) for item in result.differences]
    for gap in result.resource.gaps:
        reason = gap.reason or _REASONS_BY_CAUSE.get(gap.cause, gap.cause)
        from_result.append(Decision(gap.path, Verdict.NOT_CHECKED, f"{reason}."))
    result_paths = [item.path for item in from_result]

    from_rules = [item for item in result.decisions if not is_within(item.path, result_paths)]

    # The other elements of a list that differs have no decisions, but were compared, so we skip the list.
    differing_lists = [item.parent.path for item in result.differences if item.parent]
    live = _use_declared_names(result, root)
    unchecked_paths = _iter_unchecked((), live, from_rules, skipped={*result_paths, *differing_lists})
    unchecked = [Decision(path, Verdict.NOT_CHECKED, _UNCHECKED_RULE) for path in unchecked_paths]
    return [*from_result, *from_rules, *unchecked]


def _use_declared_names(result: ResourceScanResult, root: PropertyContext) -> dict[str, Any]:
    """Return the live properties. One that has two names gets the name that the baseline uses."""
    live = result.live or {}
    other_names = {alternate: name for name, alternate in root.rules.alternate_names.items()}
    missing = result.record.baseline.keys() - live.keys()
    renamed = {}
    for name, value in live.items():
        if other_names.get(name) in missing:
            renamed[other_names[name]] = value
        else:
            renamed[name] = value
    return renamed


def _explain_difference(difference: Difference) -> Decision:
    suppression = difference.suppression
    if suppression and difference.is_expected:
        if suppression.recheck_at:
            rule = f"It is a {suppression.reason}."
        elif suppression.kind is SuppressionKind.OTHER_STACK:
            rule = f"Declared by {suppression.by}."
        else:
            rule = f"The value was accepted by {suppression.by} at {suppression.at}."
        return Decision(difference.path, Verdict.EXPLAINED, rule)

    if difference.source is Source.SNAPSHOT:
        rule = "It changed since the scanner's snapshot"
    else:
        rule = _RULES_BY_KIND.get(difference.kind, "No rule treats these values as equivalent")
    if note := describe_ownership(difference):
        rule += f"; {note}"
    return Decision(difference.path, Verdict.DIFFERS, f"{rule}.")


def _iter_unchecked(
    path: Path, live: Any, decisions: Sequence[Decision], skipped: Collection[Path]
) -> Iterator[Path]:
    """Yield the outermost paths of a live value that have no decision and are not in `skipped`."""
    decisions_within = [item for item in decisions if is_within(item.path, [path])]
    is_decided_as_whole = any(item.covers and item.path == path for item in decisions_within)
    if path in skipped or is_decided_as_whole:
        return
    if path and not (decisions_within or overlaps(path, skipped)):
        yield path
        return

    value = try_parse_json(live)
    if isinstance(value, list):
        value = dict(enumerate(value))
    if isinstance(value, Mapping):
        for key, item in value.items():
            yield from _iter_unchecked((*path, key), item, decisions_within, skipped)


def _merge(decisions: Sequence[Decision]) -> list[Decision]:
    """Return one decision per path, without those that mislead or add nothing.

    1. Drop a decision that a value is fine if something in that value differs or was not checked.
    2. Of several decisions at one path, keep the first, but prefer any other verdict to EQUAL.
    3. Below a path that has a decision, drop those that are EQUAL or repeat its rule.
    """
    doubtful: set[Path] = set()
    for item in decisions:
        if not item.verdict.is_accepted:
            doubtful.update([*_list_ancestors(item.path), item.path])

    merged: dict[Path, Decision] = {}
    for item in sorted(decisions, key=lambda item: item.verdict is Verdict.EQUAL):
        if not (item.verdict.is_accepted and item.path in doubtful):
            merged.setdefault(item.path, item)

    def is_implied(item: Decision) -> bool:
        parents = [merged[path] for path in _list_ancestors(item.path) if path in merged]
        return any(item.verdict is Verdict.EQUAL or item.rule == parent.rule for parent in parents)

    return [item for item in merged.values() if not is_implied(item)]


def _list_ancestors(path: Path) -> list[Path]:
    return [path[:length] for length in range(len(path))]


def _build_explanation(path: PrintedPath, root: PropertyContext, decision: Decision) -> Explanation:
    """Add the kind of comparison to a decision, where its rule is defined, and the rule's evidence."""
    if not (decision.origin or decision.verdict is Verdict.DIFFERS):
        return Explanation(path, decision.verdict, decision.rule)

    prop = root
    for step in decision.path:
        if isinstance(step, str):
            prop = prop.get_child(step)
        else:
            prop = prop.element

    rule = decision.rule
    if comparison := _describe_comparison(prop):
        rule = f"{rule.rstrip('.')} (compared as {comparison})."
    spec = get_declaration(prop.rules.schema.name)
    if spec and prop.spec.has_comparison_rules:
        return Explanation(path, decision.verdict, rule, find_source_file(spec), prop.spec.evidence)
    return Explanation(path, decision.verdict, rule, _locate_general_rule(prop, decision))


def _describe_comparison(prop: PropertyContext) -> str:
    kind = prop.spec.kind or prop.value_kind
    if isinstance(kind, KeyedList):
        return f"a list keyed by {', '.join(kind.key_fields)}"
    if kind:
        return kind.value
    if prop.shape.unordered:
        return ComparisonKind.SET.value
    return ""


def _locate_general_rule(prop: PropertyContext, decision: Decision) -> str:
    """Return the `Explanation.source` for a property that declares no comparison rule of its own.

    The first that applies is named:
    1. What gave the value its kind: the schema, or else the rules for property names.
    2. A rule about single values. It precedes the schema, because "5" equals 5 whatever the schema says.
    3. The schema, if it says something that affects the comparison.
    4. Any other rule that decided.
    5. The type's declaration, where a rule would be added, or the schema if there is none.
    """
    shape = prop.shape
    if prop.value_kind:
        if shape.is_resource_reference or shape.format:
            return _SCHEMA
        return "compare/name_rules.py"
    if decision.origin == _VALUE_RULES_ORIGIN:
        return decision.origin
    if prop.read_only or prop.create_only or shape.unordered or shape.has_default():
        return _SCHEMA
    if decision.origin:
        return decision.origin
    if spec := get_declaration(prop.rules.schema.name):
        return find_source_file(spec)
    return _SCHEMA
