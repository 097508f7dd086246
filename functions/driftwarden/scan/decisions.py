"""Combine what the steps of a scan decided about one resource into one decision per path.

A live value about which no step decided anything is "not checked".

This is the output of `--why`. A decision has a verdict, and a `rule`: the sentence that gives its reason.

`Verdict.is_accepted` (`accepted` in JSON) means that a value was checked and is fine, for whatever reason.
A person's acceptance of a finding is only one such reason, and is a `suppression` here.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any, Final, TypeAlias

from driftwarden.core.advice import PASSED_OVER
from driftwarden.core.difference import Difference
from driftwarden.core.findings import ExpectedFrom, GapCause, Kind, SuppressionKind
from driftwarden.core.formatting.paths import format_path, parse_path
from driftwarden.core.model import PropertyPath
from driftwarden.core.property_paths import is_within, overlaps
from driftwarden.properties.canonical.document import try_parse_json
from driftwarden.properties.rules.explain import PathDecision, Verdict
from driftwarden.properties.rules.properties import PropertyContext, get_root_context
from driftwarden.scan.evaluate.evaluation import describe_ownership
from driftwarden.scan.explanation import Explanation, build_explanation
from driftwarden.scan.resource.result import EvaluatedResource, ReconciledResource

_Result: TypeAlias = ReconciledResource | EvaluatedResource

ORIGIN_FILE: Final = "scan/snapshots/origin.py"
"""The `Explanation.defined_in` of a decision about whether a deploy set a value."""
_UNCHECKED_RULE: Final = (
    "The value is undeclared, and there is no known default or earlier value to compare it with."
)
_RULES_BY_KIND: Final = {
    Kind.UNDECLARED: "The value is undeclared and is not an AWS default",
    Kind.ADDITION: "This stack does not declare this child resource",
    Kind.TEMPLATE_MISMATCH: (
        "Template mismatch: the live value equals the value that cdkd recorded after its last stack "
        "update, but not the template"
    ),
}
_REASONS_BY_CAUSE: Final = {
    GapCause.MASKED: "The stack's state has a mask in place of the expected value",
    GapCause.UNLISTED: "The child resources could not be listed",
}


def explain_result(result: _Result) -> list[Explanation]:
    """Return the decision about each value of a resource that was scanned with `records_decisions`."""
    root = get_root_context(result.record.resource_type)
    origins = list(_iter_origins(result))
    adopted_paths = [item.path for item in origins if item.verdict is Verdict.ADOPTED]
    # The snapshot has an adopted value, so the comparison calls it equal.
    decisions = [
        item
        for item in _merge(_collect_decisions(result, root))
        if not (item.verdict is Verdict.EQUAL and is_within(item.path, adopted_paths))
    ]

    printed = {item.path: item.printed_path or result.compared.mask_path(item) for item in result.differences}
    explanations = []
    for decision in decisions:
        path = printed.get(decision.path) or result.compared.mask_path(Difference(path=decision.path))
        explanations.append(build_explanation(format_path(path), root, decision))
    for origin in origins:
        path = printed.get(origin.path) or result.compared.mask_path(Difference(path=origin.path))
        explanations.append(Explanation(format_path(path), origin.verdict, origin.rule, ORIGIN_FILE))
    return sorted(explanations)


def _iter_origins(result: _Result) -> Iterator[PathDecision]:
    """Yield why a deploy explains a value, or does not. An adopted value that changed again has no reason."""
    differing = [item.path for item in result.differences]
    differing += [result.compared.mask_path(item) for item in result.differences]
    for item in result.memory.origins:
        if (item.verdict is Verdict.DIFFERS) == overlaps(item.path, differing):
            yield item


def _collect_decisions(result: _Result, root: PropertyContext) -> list[PathDecision]:
    """Return the three kinds of decisions, in order of precedence.

    1. The scan's result: its differences, and its gaps (the values that it could not compare).
    2. What the comparison rules recorded, outside the paths of 1.
    3. "Not checked", for each remaining live value.
    """
    from_result = [_explain_difference(item) for item in result.differences]
    for gap in result.resource.gaps:
        reason = gap.reason or _REASONS_BY_CAUSE.get(gap.cause, gap.cause)
        from_result.append(PathDecision(gap.path, Verdict.NOT_CHECKED, f"{reason}."))
    for path in result.resource.passed_over:
        from_result.append(
            PathDecision(parse_path(path), Verdict.NOT_CHECKED, f"The value was {PASSED_OVER}.")
        )
    result_paths = [item.path for item in from_result]

    from_rules = [item for item in result.decisions if not is_within(item.path, result_paths)]

    # The other elements of a list that differs have no decisions, but were compared, so we skip the list.
    differing_lists = [item.parent.path for item in result.differences if item.parent]
    live = _use_declared_names(result, root)
    decided = {*result_paths, *differing_lists, *(item.path for item in result.memory.origins)}
    unchecked_paths = _iter_unchecked((), live, from_rules, skipped=decided)
    unchecked = [PathDecision(path, Verdict.NOT_CHECKED, _UNCHECKED_RULE) for path in unchecked_paths]
    return [*from_result, *from_rules, *unchecked]


def _use_declared_names(result: _Result, root: PropertyContext) -> dict[str, Any]:
    """Return the live properties. One that has two names gets the name that the baseline uses."""
    live = result.compared.live or {}
    other_names = {alternate: name for name, alternate in root.rules.alternate_names.items()}
    missing = result.record.baseline.keys() - live.keys()
    renamed = {}
    for name, value in live.items():
        if other_names.get(name) in missing:
            renamed[other_names[name]] = value
        else:
            renamed[name] = value
    return renamed


def _explain_difference(difference: Difference) -> PathDecision:
    suppression = difference.suppression
    if suppression and difference.is_expected:
        if suppression.recheck_at:
            rule = f"The difference is suppressed for now, as a {suppression.reason}."
        elif suppression.kind is SuppressionKind.OTHER_STACK:
            rule = f"Declared by {suppression.by}."
        else:
            rule = f"The value was accepted by {suppression.by} at {suppression.at}."
        return PathDecision(difference.path, Verdict.EXPLAINED, rule)

    if difference.expected_from is ExpectedFrom.SNAPSHOT:
        rule = "The value has changed since an earlier scan stored it in the snapshot"
    else:
        rule = _RULES_BY_KIND.get(difference.kind, "No comparison rule treats these values as equivalent")
    if note := describe_ownership(difference):
        rule += f"; {note}"
    return PathDecision(difference.path, Verdict.DIFFERS, f"{rule}.")


def _iter_unchecked(
    path: PropertyPath, live: Any, decisions: Sequence[PathDecision], skipped: Collection[PropertyPath]
) -> Iterator[PropertyPath]:
    """Yield the outermost paths of a live value that have no decision and are not in `skipped`."""
    decisions_within = [item for item in decisions if is_within(item.path, [path])]
    is_decided_as_whole = any(item.covers_nested and item.path == path for item in decisions_within)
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


def _merge(decisions: Sequence[PathDecision]) -> list[PathDecision]:
    """Return one decision per path, without those that mislead or add nothing.

    1. Drop a decision that a value is fine if something in that value differs or was not checked.
    2. Of several decisions at one path, keep the first, but prefer any other verdict to EQUAL.
    3. Below a path that has a decision, drop those that are EQUAL or repeat its rule.
    """
    doubtful: set[PropertyPath] = set()
    for item in decisions:
        if not item.verdict.is_accepted:
            doubtful.update([*_list_ancestors(item.path), item.path])

    merged: dict[PropertyPath, PathDecision] = {}
    for item in sorted(decisions, key=lambda item: item.verdict is Verdict.EQUAL):
        if not (item.verdict.is_accepted and item.path in doubtful):
            merged.setdefault(item.path, item)

    def is_implied(item: PathDecision) -> bool:
        parents = [merged[path] for path in _list_ancestors(item.path) if path in merged]
        return any(item.verdict is Verdict.EQUAL or item.rule == parent.rule for parent in parents)

    return [item for item in merged.values() if not is_implied(item)]


def _list_ancestors(path: PropertyPath) -> list[PropertyPath]:
    return [path[:length] for length in range(len(path))]
