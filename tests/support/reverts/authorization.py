"""Evaluate the writes that the revert tests send against the session policies that the gate would use.

A write can use only declared actions, which `test_simulated_permissions.py` evaluates against the
synthesized roles. The session policy is what depends on the request.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any, Final

import pytest

from driftwarden.aws.clients import Clients
from driftwarden.core.model import ResourceState
from driftwarden.gate.iam.resource_arns import ArnScope
from driftwarden.gate.iam.session_policy import build_removal_policy, build_session_policy
from driftwarden.remediation.apply.child_removal import ChildRemover
from driftwarden.remediation.write.sender import DryRunSender
from driftwarden.remediation.write.update import UpdateContext
from tests.support.infra.simulator import ALLOWED, WRONG_RESOURCE_TYPE, Request, simulate
from tests.support.reverts.request_targets import list_target_arns

_INDIRECT_TARGETS: Final = {"DeleteAccessEntry", "DisassociateAddress", "ModifyMountTargetSecurityGroups"}
"""Operations whose request does not name the resource that AWS authorizes."""


class WriteLog:
    """The authorization checks of all distinct writes, with the test that sent each."""

    def __init__(self, account: str) -> None:
        self._account = account
        self._tests: dict[tuple[str, frozenset[str], str], str] = {}

    def install(self, monkeypatch: pytest.MonkeyPatch, test: str) -> None:
        """Record the updates and removals of one test."""
        call, remove_all = UpdateContext.call, ChildRemover.remove_all
        removal_policies: dict[str, str] = {}

        def record_removals(remover: ChildRemover, *args: Any) -> Any:
            def get_clients(parent: ResourceState, actions: Sequence[str], arns: Sequence[str]) -> Clients:
                removal_policies[parent.logical_id] = build_removal_policy(actions, arns)
                return remover.get_clients(parent, actions, arns)

            return remove_all(replace(remover, get_clients=get_clients), *args)

        def record_call(
            update: UpdateContext, operation: str, params: Mapping[str, Any], **options: Any
        ) -> Any:
            response = call(update, operation, params, **options)
            if isinstance(update._sender, DryRunSender):
                return response
            is_removal = "child" in update.read_context.responses
            policy = removal_policies[update.record.logical_id] if is_removal else self._build_policy(update)
            service, _, action = update._declared_operations[operation]
            arns = list_target_arns(
                service,
                operation,
                params,
                iam_service=action.partition(":")[0],
                region=options.get("region") or update.region,
                account=self._account,
            )
            if operation not in _INDIRECT_TARGETS:
                self._tests[action, frozenset(arns or {"*"}), policy] = test
            return response

        monkeypatch.setattr(UpdateContext, "call", record_call)
        monkeypatch.setattr(ChildRemover, "remove_all", record_removals)

    def list_denied(self) -> list[str]:
        """Describe each write that is denied on a resource, or that names no resource of its action."""
        requests = [
            Request(action, arn, session=policy) for action, arns, policy in self._tests for arn in arns
        ]
        allow_all = {"Effect": "Allow", "Action": "*", "Resource": "*"}
        decisions = iter(simulate([allow_all], requests, self._account) if requests else ())
        denied = []
        for (action, arns, _), test in self._tests.items():
            results = {arn: next(decisions) for arn in arns}
            if {*results.values()} - {WRONG_RESOURCE_TYPE} != {ALLOWED}:
                denied.append(f"{test}: {action} {results}")
        return denied

    def _build_policy(self, update: UpdateContext) -> str:
        properties = {**update.record.properties, **update.desired}
        scope = ArnScope(partition="aws", region=update.region, account=self._account)
        return build_session_policy(
            replace(update.record, properties=properties, cdkd_capture=update.live), scope
        )
