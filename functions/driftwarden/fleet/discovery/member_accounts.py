"""Updates a fleet's list of member accounts. A unit that cannot be listed keeps its earlier accounts."""

from collections.abc import Callable, Iterable
from datetime import datetime, timedelta
from itertools import chain
from typing import Final

from driftwarden.aws.error_codes import is_denied
from driftwarden.core.arns import parse_arn
from driftwarden.core.errors import DriftwardenError
from driftwarden.core.formatting.timestamps import format_timestamp, parse_timestamp
from driftwarden.fleet.discovery.inventory import DiscoveryFailure, MemberAccounts

_ROLE_DEPLOY_TIME: Final = timedelta(minutes=30)
"""Time that the stack set gets to create the reader role in a new account, before a failure is alerted."""


def refresh_accounts(
    parents: Iterable[str],
    list_roles: Callable[[str, list[str]], dict[str, str]],
    previous: MemberAccounts,
    now: datetime,
    redact: Callable[[str], str],
) -> MemberAccounts:
    """List the accounts of each organization or unit. `list_roles` also gets its previous roles."""
    roles = {parent: previous.get_roles(parent) for parent in parents}
    names = dict(previous.names)
    failures = []
    for parent, expected in roles.items():
        try:
            listed = list_roles(parent, expected)
            roles[parent] = sorted(listed)
            names |= {parse_arn(role).account: redact(name) for role, name in listed.items()}
        except DriftwardenError as error:
            location = f"the accounts of {parent}"
            failures.append(
                DiscoveryFailure(location=location, reason=redact(str(error)), is_denied=is_denied(error))
            )
    added = set(chain(*roles.values())) - set(chain(*previous.roles.values()))
    added_at = previous.added_at | dict.fromkeys(sorted(added), format_timestamp(now))
    recent = {role: at for role, at in added_at.items() if now - parse_timestamp(at) < _ROLE_DEPLOY_TIME}
    return MemberAccounts(roles=roles, names=names, added_at=recent, failures=failures)
