"""Keep a policy's accepted statements when another edit of the policy is reverted.

For example, a team accepts a bucket policy that no template declares, and an intruder adds a grant to it. To
delete the policy would remove the accepted statements too, so the revert writes the policy without the grant.
An acceptance only selects among the live statements. It never supplies a value. An ignore rule that
pins a policy counts as an acceptance.
"""

import json
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from driftwarden.compare.changed_fields import find_unequal_fields
from driftwarden.core.difference import Difference
from driftwarden.core.findings import Kind
from driftwarden.core.model import Acceptance, StackState
from driftwarden.properties.canonical.document import try_parse_json
from driftwarden.properties.canonical.policy import has_statements, is_statement
from driftwarden.remediation.write.accepted_settings import advise_withdrawal
from driftwarden.resources.spec.children import Removal
from driftwarden.scan.evaluate.accepted_statements import expect_accepted_statements
from driftwarden.scan.resource.result import ComparedResource, EvaluatedResource
from driftwarden.scan.snapshots.open_findings.acceptances import list_acceptances
from driftwarden.severity.policies.elements import Statement, extract_statements, is_allow


def list_accepted_values(result: EvaluatedResource, state: StackState) -> list[Acceptance]:
    """Return a resource's stored acceptances, and the policies that rules pin at its other paths."""
    stored = list_acceptances(state, result.record, result.memory.ended_acceptances)
    paths = {item.path for item in stored}
    return [*stored, *(item for item in result.pinned_policies if item.path not in paths)]


def keep_accepted_statements(
    result: EvaluatedResource, state: StackState, difference: Difference
) -> Difference | None:
    """Return a difference whose revert leaves only the accepted statements, if its own would remove one."""
    if _find_pinned(result, state, difference) and difference.revertible:
        # For a stored acceptance, the scan has already done this.
        narrowed = expect_accepted_statements(difference, result.pinned_policies)
        if narrowed.accepted:
            return narrowed
    accepted = _list_intact(result, state, difference)
    if (
        not accepted
        or _has_all(difference.expected, accepted)
        or not can_rewrite(result.compared, difference)
    ):
        return None
    kept = _drop_others(difference.live, accepted)
    if len(extract_statements(kept)) == len(extract_statements(difference.live)):
        return None  # The edit is not in the statements.
    target = replace(difference, expected=kept, declared=difference.expected, accepted=tuple(accepted))
    return target.with_fields(find_unequal_fields(kept, difference.live))


def find_denial_refusal(result: EvaluatedResource, state: StackState, target: Difference) -> str:
    """Return a refusal if writing `target.expected` would remove an accepted `Deny` statement, or else ""."""
    denials = [item for item in _list_intact(result, state, target) if not is_allow(item)]
    if _has_all(target.expected, denials):
        return ""
    refusal = "the revert would also remove an accepted Deny statement"
    if pinned := _find_pinned(result, state, target):
        return f"{refusal}. To undo that too, first remove {pinned.id}"
    finding = next(item for item in result.findings if item.path == target.printed_path)
    return f"{refusal}. {advise_withdrawal(finding.id)}"


def _find_pinned(result: EvaluatedResource, state: StackState, difference: Difference) -> Acceptance | None:
    """Return the acceptance at a difference's path, if it comes from an ignore rule."""
    pinned = (item for item in list_accepted_values(result, state) if item in result.pinned_policies)
    return next((item for item in pinned if item.path == difference.printed_path), None)


def _list_intact(result: EvaluatedResource, state: StackState, difference: Difference) -> list[Statement]:
    """Return a policy's accepted statements, or none unless all of them are live.

    An accepted `Allow` may be safe only beside a `Deny` that has since changed. And an intruder must not be
    able to delay a revert by editing an accepted statement.
    """
    path = difference.printed_path
    values = [item.value for item in list_accepted_values(result, state) if item.path == path]
    if not values:
        return []
    accepted = extract_statements(values)
    if not _has_all(difference.live, accepted):
        return []
    if _find_pinned(result, state, difference):
        # A deploy does not end a rule, so the rule may lack a statement that was deployed later.
        live = extract_statements(difference.live)
        if any(item in live and item not in accepted for item in extract_statements(difference.expected)):
            return []
    return accepted


def _has_all(policy: Any, statements: Sequence[Statement]) -> bool:
    if not statements:
        return True
    present = extract_statements(policy)
    return all(statement in present for statement in statements)


def can_rewrite(compared: ComparedResource, difference: Difference) -> bool:
    """Return whether a revert can write a policy with only some of its statements."""
    if difference.kind is not Kind.ADDITION:
        return difference.revertible
    addition = compared.get_addition(difference.path)
    removal = addition and addition.collection.removal
    return isinstance(removal, Removal) and removal.rewrite is not None


def _drop_others(value: Any, accepted: Sequence[Statement]) -> Any:
    """Return a value, such as a policy or its JSON text, without the statements that were not accepted."""
    if isinstance(value, str) and has_statements(value):
        return json.dumps(_drop_others(try_parse_json(value), accepted))
    if isinstance(value, Mapping):
        return {name: _drop_others(item, accepted) for name, item in value.items()}
    if not isinstance(value, list):
        return value
    kept = (item for item in value if not is_statement(item) or extract_statements(item)[0] in accepted)
    return [_drop_others(item, accepted) for item in kept]
