"""Decide which added security group rules may do the job of a missing rule.

For example, SSH from the office is missing. SSH from another address range may have replaced it, so to remove
that rule could lock everyone out. HTTPS from that range is another rule.
"""

from collections.abc import Hashable, Iterable, Mapping
from typing import Any, Final, NamedTuple

from driftwarden.core.severity import SeverityLevel
from driftwarden.severity.security_groups import TrafficRule
from driftwarden.severity.values import to_list

RULE_LISTS: Final = (("SecurityGroupIngress",), ("SecurityGroupEgress",))


class _Ports(NamedTuple):
    protocol: str
    first: float
    last: float

    def includes(self, other: _Ports) -> bool:
        return self.protocol == other.protocol and self.first <= other.first and other.last <= self.last


def match_rules[Key](
    added: Mapping[Key, tuple[Any, SeverityLevel | None]], missing: Mapping[Key, Any]
) -> tuple[set[Key], set[Key]]:
    """Return the added and the missing rules that share their peer or their ports with one of the other side.

    A rule that opens the same ports to the internet is no stand-in. One that allows nothing new always is.

    Args:
        added: The properties of each added rule or list of rules, with the severity of its finding.
        missing: The properties of each missing rule or list of rules.
    """
    lost = [rule for value in missing.values() for rule in _parse_rules(value)]
    # A rule for all ports says nothing about what its clients use.
    ranges = {
        _get_ports(rule) for rule in lost if rule.from_port < rule.to_port and not rule.allows_all_ports
    }
    added_traits = {
        key: {trait for rule in _parse_rules(value) for trait in _list_added_traits(rule, ranges)}
        for key, (value, _) in added.items()
    }
    missing_traits = {
        key: {trait for rule in _parse_rules(value) for trait in (rule.peer, _get_ports(rule))}
        for key, value in missing.items()
    }
    shared = set().union(*added_traits.values()) & set().union(*missing_traits.values())
    narrower = {key for key, (_, level) in added.items() if level is SeverityLevel.LOW}
    return (
        {key for key in added if key in narrower or added_traits[key] & shared},
        {key for key in missing if narrower or missing_traits[key] & shared},
    )


def _parse_rules(value: Any) -> list[TrafficRule]:
    return [TrafficRule.from_properties(rule) for rule in to_list(value) if isinstance(rule, Mapping)]


def _get_ports(rule: TrafficRule) -> _Ports:
    return _Ports(rule.protocol, rule.from_port, rule.to_port)


def _list_added_traits(rule: TrafficRule, ranges: Iterable[_Ports]) -> list[Hashable]:
    """Return a rule's peer and, unless that is the internet, its ports and the `ranges` that include them."""
    if rule.is_public:
        return [rule.peer]
    ports = _get_ports(rule)
    return [rule.peer, ports, *(other for other in ranges if other.includes(ports))]
