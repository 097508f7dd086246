"""The attempts, timeouts and connections of each kind of AWS client."""

from enum import Enum, auto
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from botocore.config import Config

MAX_CONNECTIONS = 32
"""One per thread that may share a client; a smaller pool would discard connections."""


class ClientKind(Enum):
    """What a client is used for."""

    RETRYING = auto()
    """Requests that are safe to retry."""
    SINGLE_ATTEMPT = auto()
    """Requests that must be sent only once."""
    IDENTITY = auto()
    """STS requests that identify the caller or assume a role."""
    LONG_RUNNING = auto()
    """Synchronous Lambda invocations."""
    PROBE = auto()
    """Requests to an endpoint that may be unreachable."""


class _Timeouts(NamedTuple):
    connect_seconds: int = 5
    read_seconds: int = 30


_MAX_ATTEMPTS = {
    ClientKind.RETRYING: 10,
    ClientKind.SINGLE_ATTEMPT: 1,
    ClientKind.IDENTITY: 4,  # This request comes first, so it fails fast if AWS is unreachable.
    ClientKind.LONG_RUNNING: 1,
    ClientKind.PROBE: 2,
}
_TIMEOUTS = {
    ClientKind.LONG_RUNNING: _Timeouts(read_seconds=900),
    ClientKind.PROBE: _Timeouts(connect_seconds=2, read_seconds=3),
}


def build_config(kind: ClientKind) -> Config:
    """Return the botocore configuration of a client."""
    from botocore.config import Config

    from driftwarden.version import __version__

    connect_timeout, read_timeout = _TIMEOUTS.get(kind, _Timeouts())
    return Config(
        retries={"mode": "standard", "total_max_attempts": _MAX_ATTEMPTS[kind]},
        max_pool_connections=MAX_CONNECTIONS,
        connect_timeout=connect_timeout,
        read_timeout=read_timeout,
        # Stops NAT gateways and proxies from dropping the connection during a long invocation.
        tcp_keepalive=True,
        user_agent_extra=f"driftwarden/{__version__}",
    )
