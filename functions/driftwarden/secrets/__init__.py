"""Resolve secrets for comparison and keep them out of every output.

`resolve_baseline` resolves a resource's dynamic references. `mask_changes` masks secrets by property path.
`Redactor` masks them by value in any text that leaves the process.
"""

from driftwarden.secrets.bind import bind
from driftwarden.secrets.bound import Bound
from driftwarden.secrets.conceal import conceal
from driftwarden.secrets.known import learn_live, without_values
from driftwarden.secrets.permissions import SecretRead, required_actions, required_reads
from driftwarden.secrets.redact import Redactor
from driftwarden.secrets.references import MASK
from driftwarden.secrets.resolve import LiveResolver, Offline, Resolver

__all__ = [
    "MASK",
    "Bound",
    "LiveResolver",
    "Offline",
    "Redactor",
    "Resolver",
    "SecretRead",
    "bind",
    "conceal",
    "learn_live",
    "required_actions",
    "required_reads",
    "without_values",
]
