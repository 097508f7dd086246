"""Decide from a new read of a resource whether the items of a plan really have their planned values.

That a finding has disappeared does not prove that it was reverted. A finding also disappears if an
acceptance, an ignore rule or another stack's declaration now covers the live value. For example, a plan sets
`DelaySeconds` from 9 back to 1, and Bob then accepts 9. The next scan reports no drift, but the queue still
has 9. This module compares the values themselves, and so answers "not reverted".
"""

from collections.abc import Iterable
from typing import Any

from driftwarden.core.answer import YES, Answer
from driftwarden.core.findings import Finding, SuppressionKind
from driftwarden.core.model import ABSENT, UNKNOWN, PropertyPath
from driftwarden.core.policy_copies import get_target, remove_target
from driftwarden.core.property_paths import is_within, overlaps
from driftwarden.properties.rules.elements import get_element, replace_element
from driftwarden.remediation.model.items import PlanItem
from driftwarden.scan.resource.result import EvaluatedResource
from driftwarden.secrets.output.findings import strip_fingerprints
from driftwarden.wording.description import describe_suppression


def check_reverted(items: Iterable[PlanItem], result: EvaluatedResource | None) -> Answer:
    """Return whether all the items have their planned values in AWS.

    Args:
        items: Plan items of one resource.
        result: A scan of that resource with acceptances and ignore rules applied, or None if the stack no
            longer has the resource.

    Returns:
        Yes, or else the answer for the first item that is not confirmed: no if it was not reverted, and
        unknown if it could not be read or compared. Those answers have a redacted reason.
    """
    for item in items:
        answer = _check_item(item, result)
        if not answer.is_yes:
            return answer
    return YES


def explain_replanning(items: Iterable[PlanItem], result: EvaluatedResource | None) -> str:
    """Explain why approved items no longer match a new plan, although their live values may be the same.

    There are two such causes: the finding is now suppressed, or the check for other stacks that declare the
    value has failed this time.

    Returns:
        The causes as one redacted clause, or "" if there is none.
    """
    if result is None:
        return ""
    planned = {item.path_segments: item for item in items}
    causes = []
    for difference, finding in result.pairs:
        item = planned.get(finding.path)
        if item and finding.suppression:
            causes.append(f"{item.path or 'the deletion'} is now {describe_suppression(finding.suppression)}")
        elif item and difference.is_owner_unknown and not item.is_owner_unknown:
            causes.append(f"ownership could not be checked again, so another stack may declare {item.path}")
    return " and ".join(causes)


def list_stale_items(items: Iterable[PlanItem], result: EvaluatedResource | None) -> list[PlanItem]:
    """Return the items that only look unreverted because the scan may have read stale data.

    An eventually consistent API can still return the value from before the revert. So the unconfirmed items
    are returned if every one of them has exactly that old value. If any has another value, or is no longer an
    unsuppressed finding, a delay does not explain it and the result is [].
    """
    if result is None:
        return []

    live = {finding.path: finding.live for finding in result.findings if not finding.suppression}
    pending = [item for item in items if not _check_item(item, result).is_yes]
    for item in pending:
        if item.path_segments not in live:
            return []
        if strip_fingerprints(live[item.path_segments]) != strip_fingerprints(item.live):
            return []
    return pending


def _check_item(item: PlanItem, result: EvaluatedResource | None) -> Answer:
    """Return whether a new scan (`result`) confirms that one plan item was reverted.

    No, if a finding shows that the planned value is not in place, or if AWS still has the drifted value.
    Unknown, if the value could not be read or compared. Otherwise yes.
    """
    path: PropertyPath = item.path_segments
    if result is None or result.compared.live is None or result.compared.resolved_baseline is None:
        return Answer.unknown(f"{item.path} could not be read")
    before = strip_fingerprints(item.live)
    after = strip_fingerprints(item.target)
    for finding in result.findings:
        if finding.path == path and item.is_planned_value(finding.live):
            continue
        # Masked keys are numbered by position, so another stack's element takes the path of a removed one.
        is_foreign = finding.suppression and finding.suppression.kind is SuppressionKind.OTHER_STACK
        if is_foreign and finding.masked_id:
            continue
        if _contradicts(finding, path, before, after):
            cause = "differs from the planned value"
            if finding.suppression:
                cause = f"is now {describe_suppression(finding.suppression)}"
            return Answer.no(f"{item.path} was not reverted: its live value {cause}")
    resource_type = result.record.resource_type
    # For a policy with several roles, the path also names the role whose copy must be checked.
    live = result.compared.select_copy(get_target(path)).live
    path = remove_target(path)
    if before is not ABSENT and before == get_element(resource_type, live, path):
        return Answer.no(
            f"{item.path} was not reverted: it still has the drifted value, although it is no longer a "
            "finding"
        )
    is_unknown = get_element(resource_type, result.compared.resolved_baseline.values, path) is UNKNOWN
    if is_unknown or is_within(path, (gap.path for gap in result.resource.gaps)):
        return Answer.unknown(f"{item.path} could not be compared. {result.resource.reason}".strip())
    if result.compared.resolved_baseline.public_texts is not None and any(
        finding.masked_id and finding.path[0] == path[0] for finding in result.findings
    ):
        return Answer.unknown(
            f"{item.path} could not be verified. A stack update may be running, so Driftwarden masks keys "
            "that could be secrets, and a masked key that still has drift may be this key. Scan the stack "
            "again after the update"
        )
    return YES


def _contradicts(finding: Finding, path: PropertyPath, before: Any, after: Any) -> bool:
    """Return whether a finding with another value than the planned one proves that `path` lacks that.

    `before` is the value that the plan found, and `after` the value that it writes. The finding can be at
    `path`, at a parent of it, or at a field inside it.
    """
    if not overlaps(finding.path, [path]):
        return False
    live = strip_fingerprints(finding.live)
    if finding.path == path:
        return True

    def narrow(value: Any, outer: PropertyPath, inner: PropertyPath) -> Any:
        """Return the part of `value` at the path `inner`, given that `value` itself is at the path `outer`.

        Both paths start at the resource. For example, `Tags` and `Tags.team` select one tag of all tags.
        """
        root = replace_element(finding.resource_type, {}, outer, value)
        return get_element(finding.resource_type, root, inner)

    # The finding is at a parent path, such as `Tags` for `Tags.team`. It counts only if it is suppressed.
    if len(finding.path) < len(path):
        return bool(finding.suppression and narrow(live, finding.path, path) != after)
    # The finding is inside the item. The plan leaves out elements that were already suppressed, so it counts
    # only if the plan meant to change this value and it is still the same.
    is_unchanged = live == narrow(before, path, finding.path)
    return bool(is_unchanged and live != narrow(after, path, finding.path))
