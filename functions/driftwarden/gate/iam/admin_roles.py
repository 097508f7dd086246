"""The roles that administer an account. Every revert role is denied them, and the planner refuses them first.

Sources of the names: the Organizations API reference (CreateAccount), the CloudFormation User Guide on
self-managed and service-managed StackSets permissions, Control Tower's `AWS-GR_IAM_ROLE_CHANGE_PROHIBITED`,
the IAM Identity Center User Guide ("Referencing permission sets"), and the CDK's `bootstrap-template.yaml`.

Not covered: such a role under another name, a policy that is only its permissions boundary, and
`drift --revert`, which has the caller's permissions.
"""

from fnmatch import fnmatchcase
from typing import Final

from driftwarden.core.property_paths import iter_strings
from driftwarden.remediation.write.update import UpdateContext

ADMIN_ROLE_NAMES: Final = (
    "OrganizationAccountAccessRole",
    "AWSCloudFormationStackSet*",
    "stacksets-exec-*",
    "AWSControlTower*",
    "aws-controltower-*",
    "AWSReservedSSO_*",
    "cdk-*-role-{account}-*",
)
"""Name patterns, under any path. `{account}` stands for the account's id."""


def find_admin_role(update: UpdateContext, passed_roles: set[str]) -> str:
    """Return the name of an administrative role that a finished dry run changes or passes, or "".

    That includes a role to which the changed policy is attached, which IAM's deny statement cannot cover.
    """
    roles = set(passed_roles)
    if update.record.resource_type.startswith("AWS::IAM::"):
        for values in (update.live, update.desired, *(request.params for request in update.requests)):
            roles.update(iter_strings([values.get("RoleName"), values.get("Roles")]))

    # IAM finds a role whatever the case of its name.
    patterns = [name.format(account="[0-9]" * 12).lower() for name in ADMIN_ROLE_NAMES]
    for name in sorted(role.rpartition("/")[2] for role in roles):
        if any(fnmatchcase(name.lower(), pattern) for pattern in patterns):
            return name
    return ""
