"""Classify changes to security group rules by the traffic that they allow."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from functools import cached_property
from ipaddress import IPv4Network, IPv6Network, ip_network
from typing import Any, Final

from driftwarden.frozen import dataclass
from driftwarden.model import Level, Severity
from driftwarden.severity.rule import control_ids, number

_ADMIN_PORTS: Final = (22, 3389)
# From Security Hub control EC2.19. _EXTRA_RISKY_PORTS adds similar ports that the control omits.
_RISKY_PORTS: Final = (
    *(20, 21, 23, 25, 110, 135, 143, 445, 1433, 1434, 3000, 3306, 4333, 5000, 5432, 5500, 5601),
    *(8080, 8088, 8888, 9200, 9300),
)
_ALSO_RISKY: Final = (2375, 2376, 2379, 5985, 6379, 6443, 10250, 11211, 27017)
_WEB_PORTS: Final = (80, 443)
_LAST_PORT: Final = 65535
_PEERS: Final = (
    "SourceSecurityGroupId",
    "SourceSecurityGroupName",
    "SourcePrefixListId",
    "DestinationSecurityGroupId",
    "DestinationPrefixListId",
)
_TEXTS: Final = frozenset({"Description", "SourceSecurityGroupOwnerId"})


@dataclass(frozen=True)
class Opening:
    """A security group rule: protocol, port range and peer (CIDR, security group or prefix list)."""

    protocol: str
    first: float
    last: float
    peer: str

    @classmethod
    def of(cls, rule: Mapping[str, Any]) -> Opening:
        protocol = str(rule.get("IpProtocol", "-1")).lower()
        first, last = number(rule.get("FromPort")), number(rule.get("ToPort"))
        everything = protocol in ("-1", "all") or first is None or first < 0
        peer = next((str(rule[key]) for key in ("CidrIp", "CidrIpv6", *_PEERS) if rule.get(key)), "")
        return cls(
            protocol="-1" if protocol == "all" else protocol,
            first=0 if everything or first is None else first,
            last=_LAST_PORT if everything else (last if last is not None else _LAST_PORT),
            peer=peer,
        )

    @cached_property
    def network(self) -> IPv4Network | IPv6Network | None:
        try:
            return ip_network(self.peer, strict=False)
        except ValueError:
            return None

    @property
    def to_anybody(self) -> bool:
        return self.network is not None and self.network.prefixlen == 0

    @property
    def every_port(self) -> bool:
        return self.protocol == "-1" or (self.first <= 1 and self.last >= _LAST_PORT)

    def holds(self, ports: Iterable[int]) -> bool:
        return any(self.first <= port <= self.last for port in ports)

    def covers(self, other: Opening) -> bool:
        """Return whether this rule allows all traffic that `other` allows."""
        return (
            self.protocol in ("-1", other.protocol)
            and self.first <= other.first
            and self.last >= other.last
            and self._takes_in(other)
        )

    def _takes_in(self, other: Opening) -> bool:
        ours, theirs = self.network, other.network
        if isinstance(ours, IPv4Network) and isinstance(theirs, IPv4Network):
            return theirs.subnet_of(ours)
        if isinstance(ours, IPv6Network) and isinstance(theirs, IPv6Network):
            return theirs.subnet_of(ours)
        return self.peer == other.peer


def judge_ingress(before: Any, after: Any) -> list[Severity]:
    """Classify the differences between recorded and live ingress rules."""
    ours, theirs = _openings(before), _openings(after)
    had_anybody = any(one.to_anybody for one in ours)
    found = [_ingress(one, had_anybody) for one in _new(ours, theirs)]
    return found or _closed(ours, theirs)


def judge_egress(before: Any, after: Any) -> list[Severity]:
    """Classify the differences between recorded and live egress rules."""
    ours, theirs = _openings(before), _openings(after)
    if _new(ours, theirs):
        return [_severity("P-SG-OUT", Level.MEDIUM, "more outbound traffic is allowed")]
    return _closed(ours, theirs)


def _ingress(opening: Opening, had_anybody: bool) -> Severity:
    if not opening.to_anybody:
        return _severity("P-SG-WIDE", Level.HIGH, "more inbound traffic is allowed")
    if opening.every_port or opening.holds(_ADMIN_PORTS):
        controls = "EC2.13 EC2.14 EC2.53 EC2.54 CIS-5.3 CIS-5.4"
        return _severity("P-SG-ADMIN", Level.CRITICAL, "admin port open to the internet", controls)
    if opening.holds(_RISKY_PORTS):
        return _severity("P-SG-RISK", Level.CRITICAL, "high-risk port open to the internet", "EC2.19")
    if opening.holds(_ALSO_RISKY):
        return _severity("P-SG-RISK", Level.CRITICAL, "high-risk port open to the internet")
    if opening.first == opening.last and opening.first in _WEB_PORTS:
        level = Level.MEDIUM if had_anybody else Level.HIGH
        return _severity("P-SG-WEB", level, "service reachable from the internet")
    return _severity("P-SG-OTHER", Level.HIGH, "port open to the internet", "EC2.18")


def _closed(ours: Sequence[Opening], theirs: Sequence[Opening]) -> list[Severity]:
    if _new(theirs, ours):
        return [_severity("P-SG-WIDE", Level.LOW, "stricter than the template: may block clients")]
    return [_severity("C-TEXT", Level.LOW, "metadata only")]


def _new(ours: Sequence[Opening], theirs: Sequence[Opening]) -> list[Opening]:
    return [one for one in theirs if not any(other.covers(one) for other in ours)]


def _openings(value: Any) -> list[Opening]:
    listed = value if isinstance(value, list | tuple) else [value]
    return [Opening.of(rule) for rule in listed if isinstance(rule, Mapping) and not {*rule} <= _TEXTS]


def _severity(rule: str, level: Level, reason: str, controls: str = "") -> Severity:
    return Severity(level=level, reason=reason, rule=rule, controls=control_ids(controls))
