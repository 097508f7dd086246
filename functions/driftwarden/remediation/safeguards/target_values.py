"""Choose the value that a revert writes (its target), which matters if the template declares none.

The first of these that exists is used:

1. The accepted statements of a policy, if all of them are still live.
2. The value that the template declares.
3. The earlier value in the snapshot. If that value is not trusted, nothing is written.
4. The initial value, which AWS sets when it creates the resource.

For example, an undeclared `DelaySeconds` of 9 goes back to 5 if the snapshot recorded 5. An undeclared value
without a target is removed. A policy also keeps the edits that the revert spares (`policy_edits.py`).
"""

from dataclasses import replace

from driftwarden.core.difference import Difference
from driftwarden.core.findings import Kind
from driftwarden.core.property_paths import get_value
from driftwarden.properties.rules.elements import get_element, get_property, has_elements
from driftwarden.remediation.safeguards.accepted_values import keep_accepted_statements
from driftwarden.remediation.safeguards.policy_edits import StatementEdits
from driftwarden.remediation.safeguards.snapshot_values import find_snapshot_refusal
from driftwarden.scan.resource.hashing import is_hashed
from driftwarden.scan.resource.result import EvaluatedResource
from driftwarden.scan.resource.scope import StackScope
from driftwarden.scan.resource.undeclared_targets import choose_undeclared_target, may_restore


def choose_target(result: EvaluatedResource, scope: StackScope, item: Difference) -> Difference:
    """Return a copy of a difference whose `expected` is the value that a revert should write.

    The caller must still check the result with `find_snapshot_refusal`. Its `expected_from` is NONE if the
    value is AWS's initial value and no snapshot confirms it. A difference that only the snapshot detected
    becomes `revertible` if its earlier value is trusted.
    """
    target = _choose_whole_target(result, scope, item)
    if not item.spared:
        return target
    edit = StatementEdits.split(result.compared, target)
    if edit and edit.can_spare(item.spared):
        return edit.spare(item.spared)
    return replace(target, spared=())


def _choose_whole_target(result: EvaluatedResource, scope: StackScope, item: Difference) -> Difference:
    if kept := keep_accepted_statements(result, scope.state, item):
        return kept
    if item.kind is not Kind.UNDECLARED or result.compared.live is None:
        return item
    if not item.revertible:
        return _make_revertible(result, scope, item)
    return choose_undeclared_target(result.compared, result.memory, item)


def _make_revertible(result: EvaluatedResource, scope: StackScope, item: Difference) -> Difference:
    """Return a copy of `item` with `revertible` set, if its earlier value may be restored from the snapshot.

    `item` is a change that only the snapshot shows. It is returned unchanged if it may not be restored, for
    example because its earlier value is not trusted, or other resources declare a part of the value.
    """
    if not may_restore(result.compared, result.memory, item):
        return item
    resource_type = result.record.resource_type
    parent = item.path[:-1]
    live = get_element(resource_type, result.compared.live, item.path)
    # A snapshot has only a hash of a secret, which never equals the live value.
    if live != item.live and not is_hashed(item.live):
        return item  # Other resources declare a part of the value.

    target = replace(item, live=live, revertible=True)
    if has_elements(get_property(resource_type, parent)):
        target = replace(target, parent=Difference(path=parent, live=get_value(result.compared.live, parent)))
    if live == item.expected or find_snapshot_refusal(result, scope, target):
        return item
    return target
