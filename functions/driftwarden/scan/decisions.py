"""Combine what the steps of a scan decided about one resource into one decision per path.

A live value about which no step decided anything is "not checked".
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
_RULES_BY_SOURCE: Final = {Source.SNAPSHOT: "It changed since the scanner's snapshot"}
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


class Explanation(NamedTuple):
    """A redacted decision. `source` is where its rule is defined, or where one would be added."""

    path: PrintedPath
    verdict: Verdict
    rule: str
    source: str = ""
    evidence: str = ""

    def __str__(self) -> str:
        origin = ": ".join(filter(None, (self.source, self.evidence)))
        return f"{self.path}: {self.verdict}. {self.rule}{origin and f' [{origin}]'}"

    def to_json(self) -> dict[str, object]:
        """Return the object that `compare --why` prints."""
        fields = {"path": self.path, "decision": self.verdict.value, "accepted": self.verdict.is_accepted}
        optional = {"rule": self.rule, "declared": self.source, "evidence": self.evidence}
        return {**fields, **{name: text for name, text in optional.items() if text}}


def explain_result(result: ResourceScanResult) -> list[Explanation]:
    """Return the decision about each value of a resource that was scanned with `records_decisions`."""
    found = [_explain_difference(item) for item in result.differences]
    found += (
        Decision(
            gap.path, Verdict.NOT_CHECKED, f"{gap.reason or _REASONS_BY_CAUSE.get(gap.cause, gap.cause)}."
        )
        for gap in result.resource.gaps
    )
    settled = [item.path for item in found]
    compared = [item for item in result.decisions if not is_within(item.path, settled)]
    # The other elements of a list that differs were compared without recording.
    covered = {*settled, *(item.parent.path for item in result.differences if item.parent)}
    root = get_root_context(result.record.resource_type)
    names = {alternate: name for name, alternate in root.rules.alternates.items()}
    live = result.live or {}
    live = {
        names[key] if names.get(key) in result.record.baseline.keys() - live else key: live[key]
        for key in live
    }
    unchecked = [*_iter_unchecked((), live, compared, covered)]
    compared += (Decision(path, Verdict.NOT_CHECKED, _UNCHECKED_RULE) for path in unchecked)
    printed = {item.path: item.printed_path or result.mask_path(item) for item in result.differences}
    return sorted(
        Explanation(
            format_path(printed.get(item.path) or result.mask_path(Difference(path=item.path))),
            item.verdict,
            *_describe(root, item),
        )
        for item in _merge([*found, *compared])
    )


def _explain_difference(difference: Difference) -> Decision:
    if difference.suppression and difference.is_expected:
        by = difference.suppression.by
        at = difference.suppression.at
        is_foreign = difference.suppression.kind is SuppressionKind.OTHER_STACK
        rule = f"Declared by {by}." if is_foreign else f"The value was accepted by {by} at {at}."
        if difference.suppression.recheck_at:
            rule = f"It is a {difference.suppression.reason}."
        return Decision(difference.path, Verdict.EXPLAINED, rule)
    rule = _RULES_BY_SOURCE.get(difference.source) or _RULES_BY_KIND.get(
        difference.kind, "No rule treats these values as equivalent"
    )
    note = describe_ownership(difference)
    return Decision(difference.path, Verdict.DIFFERS, f"{rule}; {note}." if note else f"{rule}.")


def _iter_unchecked(
    path: Path, live: Any, decisions: Sequence[Decision], covered: Collection[Path]
) -> Iterator[Path]:
    """Yield the outermost paths of a live value that no decision covers."""
    decisions = [item for item in decisions if is_within(item.path, [path])]
    if path in covered or any(item.covers and item.path == path for item in decisions):
        return
    if path and not (decisions or overlaps(path, covered)):
        yield path
    elif isinstance(live := try_parse_json(live), Mapping | list):
        for key, item in live.items() if isinstance(live, Mapping) else enumerate(live):
            yield from _iter_unchecked((*path, key), item, decisions, covered)


def _merge(decisions: Sequence[Decision]) -> list[Decision]:
    """Keep the first rule per path. Nothing that contains an edited or unchecked value is accepted."""
    doubtful = {
        item.path[:n] for item in decisions if not item.verdict.is_accepted for n in range(len(item.path) + 1)
    }
    merged: dict[Path, Decision] = {}
    for item in sorted(decisions, key=lambda item: item.verdict is Verdict.EQUAL):
        if not (item.verdict.is_accepted and item.path in doubtful):
            merged.setdefault(item.path, item)

    def is_implied(item: Decision) -> bool:
        parents = filter(None, (merged.get(item.path[:n]) for n in range(len(item.path))))
        return any(item.verdict is Verdict.EQUAL or item.rule == parent.rule for parent in parents)

    return [item for item in merged.values() if not is_implied(item)]


def _describe(prop: PropertyContext, decision: Decision) -> tuple[str, str, str]:
    """Return a decision's rule with the kind of comparison, where the rule is defined, and its evidence."""
    if not (decision.origin or decision.verdict is Verdict.DIFFERS):
        return decision.rule, "", ""
    for step in decision.path:
        prop = prop.get_child(step) if isinstance(step, str) else prop.element
    spec = get_declaration(prop.rules.schema.name)
    shape = prop.shape
    kind = prop.declared_kind or prop.value_kind or (ComparisonKind.SET if shape.unordered else None)
    name = (
        f"a list keyed by {', '.join(kind.key_fields)}"
        if isinstance(kind, KeyedList)
        else kind and kind.value
    )
    rule = f"{decision.rule.rstrip('.')} (compared as {name})." if name else decision.rule
    if spec and prop.declaration.has_comparison_rules:
        return rule, find_source_file(spec), prop.declaration.evidence
    if prop.value_kind:
        return rule, _SCHEMA if shape.is_resource_reference or shape.format else "compare/name_rules.py", ""
    by_schema = prop.read_only or prop.create_only or shape.unordered or shape.has_default()
    if by_schema and decision.origin != "compare/values.py":
        return rule, _SCHEMA, ""
    return rule, decision.origin or (find_source_file(spec) if spec else _SCHEMA), ""
