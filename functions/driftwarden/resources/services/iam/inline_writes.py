"""Revert the inline policies of a role, user or group, within IAM's quota for their total size.

A policy is normally put back before an added one is deleted, so that no permission is interrupted. If Alice
saved a user's policy of 1,500 characters under another name, the two do not fit, and hers is deleted first.
"""

from collections.abc import Mapping
from functools import partial
from typing import Any, Final

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ABSENT
from driftwarden.resources.services.iam.common import NOT_FOUND, get_sibling_policy_names
from driftwarden.resources.spec.converters import json_document
from driftwarden.resources.spec.protocols import CheckedUpdate, ResourceUpdate
from driftwarden.resources.spec.writes import CustomWrite

_QUOTAS: Final = {"Group": 5120, "Role": 10240, "User": 2048}
"""The characters, without whitespace, of all inline policies of a principal. AWS does not raise these."""

_Policy = Mapping[str, Any]


def build_inline_policies_write(kind: str) -> CustomWrite:
    """Build the write for the inline policies of a `Role`, `User` or `Group`."""
    return CustomWrite(
        partial(_put_changed, kind),
        (f"Put{kind}Policy", f"Delete{kind}Policy"),
        remove=partial(_delete_remaining, kind),
        check=partial(_check_quota, kind),
    )


def _put_changed(kind: str, update: ResourceUpdate) -> None:
    changed, extra = _diff_policies(kind, update)
    for policy in changed:
        if not policy.get("PolicyDocument"):
            raise UpdateFailed(
                f"the expected values have no document for the inline policy {policy['PolicyName']}"
            )

    live = _measure_each(update.live)
    if not _needs_room(kind, update):
        # Deleted policies are first, because an edited one may have taken over their statements.
        for policy in sorted(changed, key=lambda policy: policy["PolicyName"] in live):
            _put(kind, update, policy)
        return

    for policy in extra:
        _delete(kind, update, policy)
    try:
        for policy in sorted(changed, key=partial(_measure_growth, live)):
            _put(kind, update, policy)
    except UpdateFailed:
        for policy in extra:
            _put(kind, update, policy)
        raise


def _delete_remaining(kind: str, update: ResourceUpdate) -> None:
    _, extra = _diff_policies(kind, update)
    if not _needs_room(kind, update):
        for policy in extra:
            _delete(kind, update, policy)


def _diff_policies(kind: str, update: ResourceUpdate) -> tuple[list[_Policy], list[_Policy]]:
    """Return the policies to put and to delete, without those that an AWS::IAM::Policy owns."""
    sibling_owned = get_sibling_policy_names(update.read_context, f"{kind}s")
    changed, extra = (
        [policy for policy in policies if policy["PolicyName"] not in sibling_owned]
        for policies in update.diff_entries("Policies", "PolicyName")
    )
    return changed, extra


def _needs_room(kind: str, update: ResourceUpdate) -> bool:
    """Return whether the policies that grow exceed the quota unless others are deleted or shrink first."""
    changed, extra = _diff_policies(kind, update)
    live = _measure_each(update.live)
    growth = [_measure_growth(live, policy) for policy in changed]
    added = sum(size for size in growth if size > 0)
    if not added or not (extra or min(growth) < 0):
        return False

    used = sum(live.values())
    for name in sorted(set(update.get("inline", [])) - live.keys()):
        request = {f"{kind}Name": update.id, "PolicyName": name}
        sibling_policy = update.call_read(f"Get{kind}Policy", request, not_configured_codes=NOT_FOUND)
        if sibling_policy is not ABSENT:
            used += _measure(sibling_policy)
    return used + added > _QUOTAS[kind]


def _check_quota(kind: str, update: CheckedUpdate) -> None:
    size = sum(_measure_each(update.desired).values())
    if size > max(_QUOTAS[kind], sum(_measure_each(update.live).values())):
        raise UpdateFailed(
            f"the inline policies would exceed IAM's quota of {_QUOTAS[kind]:,} characters for a "
            f"{kind.lower()}. Revert the added policies and statements too"
        )


def _measure(policy: _Policy) -> int:
    return len("".join(json_document.write(policy.get("PolicyDocument") or "").split()))


def _measure_each(principal: Mapping[str, Any]) -> dict[str, int]:
    return {policy["PolicyName"]: _measure(policy) for policy in principal.get("Policies") or ()}


def _measure_growth(live_sizes: Mapping[str, int], policy: _Policy) -> int:
    return _measure(policy) - live_sizes.get(policy["PolicyName"], 0)


def _put(kind: str, update: ResourceUpdate, policy: _Policy) -> None:
    request = {f"{kind}Name": update.id, "PolicyName": policy["PolicyName"]}
    document = json_document.write(policy["PolicyDocument"])
    update.call(f"Put{kind}Policy", {**request, "PolicyDocument": document})


def _delete(kind: str, update: ResourceUpdate, policy: _Policy) -> None:
    request = {f"{kind}Name": update.id, "PolicyName": policy["PolicyName"]}
    update.call(f"Delete{kind}Policy", request, already_applied_codes=NOT_FOUND)
