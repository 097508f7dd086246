"""Says in plain words what the roles of a deployment may do. `docs/explanation/security.md` has more."""

from collections.abc import Iterable, Sequence
from typing import Final

from driftwarden.core.formatting.names import join_names
from driftwarden.remediation.permissions.write_permissions import PASS_ROLE, list_revert_role_actions

from ..config.models import DeploymentConfig
from ..config.tables import StackTable, WatchedStack

_MAX_NAMES: Final = 5
_IAM_READS: Final = ("iam:Get", "iam:List")
ESCALATION: Final = "modify IAM policies, so anyone who compromises it can escalate to administrator access"


def summarize_permissions(config: DeploymentConfig) -> list[str]:
    """Return one paragraph about the scanners, and one about reverts."""
    reverted = [table for table in config.tables if table.revert]
    return [_describe_reads(config.tables), _describe_writes(reverted)]


def _describe_reads(tables: Sequence[StackTable]) -> str:
    sentences = [
        "In each watched account, the scanners can read stack templates and the configuration of "
        f"{_describe_resources(tables)}."
    ]
    if _list_types(tables):
        sentences.append("Configuration can contain credentials.")
    else:
        sentences.append(
            "That includes credentials, such as Glue connection passwords, VPN keys, Cognito client secrets, "
            "EC2 user data and Lambda environment variables. They can also read function code, and list the "
            "names of S3 objects."
        )
    if secrets := _join(arn for table in tables for arn in table.secrets):
        sentences.append(f"The scanners can read the values of these secrets: {secrets}.")
    else:
        sentences.append(
            "The scanners cannot read values in Secrets Manager, or SecureString parameters, but they can "
            "read a copy in a resource's configuration."
        )
    if actions := _join(action for table in tables for action in table.extra_read_actions):
        sentences.append(f"You have also allowed {actions}.")
    else:
        sentences.append("They can read no table items, queue messages or log events.")
    return " ".join(sentences)


def _describe_writes(tables: Sequence[StackTable]) -> str:
    if not tables:
        return "Reverts are off, so none of these roles can change the resources of your stacks."

    resources = _describe_resources(tables)
    sentences = [f"Reverts are on. The revert role can change {resources}, also outside the watched stacks."]
    if any(can_change_iam(_list_write_actions(table)) for table in tables):
        sentences.append(f"It can {ESCALATION}.")
    if actions := _join(action for table in tables for action in table.extra_write_actions):
        sentences.append(f"You have also allowed {actions}.")
    sentences.append(
        "Driftwarden uses it only after an approval. To turn reverts off, set "
        "`revert = false` wherever the configuration file has `revert = true`."
    )
    return " ".join(sentences)


def _describe_resources(tables: Sequence[StackTable]) -> str:
    if types := _list_types(tables):
        return f"resources of the types {_join(types)}"
    return "resources of all kinds"


def _list_types(tables: Sequence[StackTable]) -> list[str]:
    """Return the types to which `resource_types` narrows the tables, or [] if one is not narrowed."""
    types = []
    for table in tables:
        if not (isinstance(table, WatchedStack) and table.resource_types):
            return []
        types += table.resource_types
    return types


def _list_write_actions(table: StackTable) -> set[str]:
    return {*list_revert_role_actions(_list_types([table])), *table.extra_write_actions}


def can_change_iam(actions: set[str]) -> bool:
    """Return whether any of these IAM actions changes a role, a user or a policy."""
    writes = (action for action in actions - {PASS_ROLE} if not action.startswith(_IAM_READS))
    return any(action.lower().startswith("iam:") for action in writes)


def _join(names: Iterable[str]) -> str:
    return join_names(sorted(set(names)), _MAX_NAMES)
