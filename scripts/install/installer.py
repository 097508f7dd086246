"""Decides whether to create or update the deployment's stack, and does it."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

from driftwarden.core.deployment_outputs import TEMPLATE_PARAMETERS, is_standalone_stack
from driftwarden.core.errors import UsageError
from scripts.install.package import Package, upload_package
from scripts.install.stacks import Stack, is_busy

EMAIL_PARAMETER: Final = TEMPLATE_PARAMETERS["alert_subscriptions"]
_NEVER_CREATED: Final = frozenset({"CREATE_FAILED", "ROLLBACK_COMPLETE", "ROLLBACK_FAILED"})
"""CloudFormation can only delete such a stack."""
_UPDATABLE: Final = frozenset(
    {"CREATE_COMPLETE", "UPDATE_COMPLETE", "UPDATE_ROLLBACK_COMPLETE", "IMPORT_COMPLETE"}
)


@dataclass(frozen=True, slots=True, kw_only=True)
class InstallPlan:
    """What an installation will do.

    Attributes:
        status: The status of the existing stack, or "" if there is none.
        previous: Its parameter values.
        changes: The parameter values that the user gave.
    """

    stack: Stack
    status: str
    previous: Mapping[str, str]
    changes: Mapping[str, str]

    @property
    def stack_exists(self) -> bool:
        return bool(self.status)

    @property
    def is_update(self) -> bool:
        return self.status in _UPDATABLE

    def apply(self, package: Package, bucket: str) -> bool:
        """Upload the package to the bucket and deploy it. Return False if the stack was up to date.

        Raises:
            StackFailed: CloudFormation could not deploy it.
        """
        self.stack.log(f"Uploading to s3://{bucket} ...")
        url = upload_package(self.stack.clients, package, bucket)
        # A new version can add and remove parameters. An added one gets its default.
        kept = {key: value for key, value in self.previous.items() if key in package.template["Parameters"]}
        if self.is_update:
            return self.stack.update({**dict.fromkeys(kept), **self.changes}, TemplateURL=url)
        if self.stack_exists:
            self.stack.delete()
        self.stack.create({**kept, **self.changes}, TemplateURL=url)
        return True


def plan_install(stack: Stack, changes: Mapping[str, str]) -> InstallPlan:
    """Look at the existing stack, if any. Nothing is changed.

    Raises:
        UsageError: The stack is not the single template's, or cannot be updated now.
    """
    if not (found := stack.describe()):
        return InstallPlan(stack=stack, status="", previous={}, changes=changes)
    status = found["StackStatus"]
    subject = f"The stack {stack.name} in {stack.clients.region}"
    previous = {item["ParameterKey"]: item["ParameterValue"] for item in found.get("Parameters", ())}

    is_standalone = is_standalone_stack(found.get("Description", ""), ())
    if TEMPLATE_PARAMETERS["revert"] not in previous or not is_standalone:
        raise UsageError(
            f"{subject} was not created from the single template. If it has a configuration file, run "
            '`make deploy`. Otherwise choose another name: ARGS="--stack-name NAME".'
        )
    if status not in _UPDATABLE | _NEVER_CREATED:
        if is_busy(status):
            advice = "Wait until that has ended"
        else:
            advice = "Repair it in the CloudFormation console"
        raise UsageError(f"{subject} is {status}. {advice}, then run this again.")
    return InstallPlan(stack=stack, status=status, previous=previous, changes=changes)
