"""Describe an update that the rules of a resource type must refuse or check."""

from dataclasses import dataclass, field
from functools import reduce
from typing import Any

from driftwarden.read.access import ReadAccess
from driftwarden.read.api import create_read_context
from driftwarden.read.quotas import RateLimiter
from driftwarden.remediation.write.sender import LiveSender
from driftwarden.remediation.write.update import UpdateContext
from tests.support.reverts.stubs import CLIENTS, NO_DELAYS, Requests
from tests.support.scanners import make_record

Stubs = tuple[Requests, dict[str, Any]]


def nest(path: str, value: Any) -> Any:
    return reduce(lambda inner, name: {name: inner}, reversed(path.split(".")), value)


@dataclass(frozen=True)
class UnsafeUpdate:
    kind: str
    message: str
    desired: dict[str, Any]
    main: dict[str, Any] = field(default_factory=dict)
    live: dict[str, Any] = field(default_factory=dict)
    physical_id: str = "a|b|c"

    def build(self, api: str) -> UpdateContext:
        access = ReadAccess(region="eu-central-1", clients=CLIENTS, rate_limiter=RateLimiter())
        context = create_read_context(
            make_record(f"{self.kind}", physical_id=self.physical_id, provisioned_by=api), access, {}
        )
        if api == "sdk":
            context.responses["main"] = self.main
        return UpdateContext(
            context,
            sender=LiveSender(CLIENTS, NO_DELAYS),
            desired=self.desired,
            live=self.live,
            drifted=frozenset(self.desired),
        )
