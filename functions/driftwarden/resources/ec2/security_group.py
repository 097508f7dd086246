"""Security groups and their rules.

EC2 returns permissions, each with lists of sources; CloudFormation has one flat rule per source.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any, Final

from driftwarden.errors import UpdateFailed
from driftwarden.model import ABSENT, Record
from driftwarden.resources.answers import EmptyAnswer
from driftwarden.resources.caution import Caution
from driftwarden.resources.comparing import Kind
from driftwarden.resources.contexts import Reading, Update
from driftwarden.resources.convert import ip_protocol, non_empty, tag_list
from driftwarden.resources.ec2.by_id import by_id
from driftwarden.resources.ec2.tags import TAGS
from driftwarden.resources.network import network
from driftwarden.resources.siblings import Owner, Stack, refers
from driftwarden.resources.sources import RECORDED
from driftwarden.resources.spec import By, Call, Prop, ResourceType, Write

_GONE = ("InvalidGroup.NotFound", "InvalidSecurityGroupID.NotFound")

_CIDRS: Final = frozenset({"CidrIp", "CidrIpv6"})

_Rule = dict[str, Any]
_Sources = tuple[tuple[str, Mapping[str, str]], ...]

_SOURCES: Final[_Sources] = (
    ("IpRanges", {"CidrIp": "CidrIp"}),
    ("Ipv6Ranges", {"CidrIpv6": "CidrIpv6"}),
    ("UserIdGroupPairs", {"GroupId": "SourceSecurityGroupId", "UserId": "SourceSecurityGroupOwnerId"}),
    ("PrefixListIds", {"PrefixListId": "SourcePrefixListId"}),
)
_DESTINATIONS: Final[_Sources] = (
    *_SOURCES[:2],
    ("UserIdGroupPairs", {"GroupId": "DestinationSecurityGroupId"}),
    ("PrefixListIds", {"PrefixListId": "DestinationPrefixListId"}),
)


def _flat(permissions: Iterable[Mapping[str, Any]], peers: _Sources) -> Iterator[_Rule]:
    """Yield one rule per source, in `peers` order. A permission without sources yields one rule."""
    for permission in permissions:
        base = _present(permission, "IpProtocol", "FromPort", "ToPort")
        rules = [
            base
            | {ours: source[theirs] for theirs, ours in members.items() if source.get(theirs) is not None}
            | _present(source, "Description")
            for listed, members in peers
            for source in permission.get(listed) or ()
        ]
        yield from rules or [base]


def _present(value: Mapping[str, Any], *names: str) -> _Rule:
    return {name: value[name] for name in names if value.get(name) is not None}


def _identity(rule: Mapping[str, Any]) -> frozenset[tuple[str, str]]:
    """Build a comparison key with normalized protocol, ports and CIDR blocks."""
    stated = {k: str(v) for k, v in rule.items() if v not in (None, "") and not _any_port(k, v)}
    stated |= {k: network(v) for k, v in stated.items() if k in _CIDRS}
    return frozenset((stated | {"IpProtocol": ip_protocol(str(rule.get("IpProtocol")))}).items())


def _any_port(name: str, value: Any) -> bool:
    return name in {"FromPort", "ToPort"} and str(value) == "-1"


def _template_first(live: list[_Rule], declared: Any) -> list[_Rule]:
    """Put declared rules first, in template order. EC2 does not preserve order."""
    rest = list(live)
    first = []
    for rule in declared if isinstance(declared, list) else ():
        same = (r for r in rest if isinstance(rule, Mapping) and _identity(r) == _identity(rule))
        found = next(same, None)
        if found is not None:
            rest.remove(found)
            first.append(found)
    return first + rest


def _ingress(reading: Reading) -> list[_Rule]:
    live = list(_flat(reading.get("main.IpPermissions", ()), _SOURCES))
    return _template_first(live, reading.get("props.SecurityGroupIngress"))


def _egress(reading: Reading) -> list[_Rule]:
    live = list(_flat(reading.get("main.IpPermissionsEgress", ()), _DESTINATIONS))
    declared = reading.get("props.SecurityGroupEgress")
    if not isinstance(declared, list):
        live = [rule for rule in live if not _allows_all(rule)]
    return _template_first(live, declared)


def _allows_all(rule: Mapping[str, Any]) -> bool:
    """Match the default egress rule that EC2 adds when the template declares none."""
    return {k: v for k, v in rule.items() if not _any_port(k, v)} == {
        "IpProtocol": "-1",
        "CidrIp": "0.0.0.0/0",
    }


_SIDES: Final = {
    "SecurityGroupIngress": ("Ingress", _SOURCES),
    "SecurityGroupEgress": ("Egress", _DESTINATIONS),
}
_VERBS: Final = ("AuthorizeSecurityGroup", "UpdateSecurityGroupRuleDescriptions", "RevokeSecurityGroup")


def _set_rules(update: Update) -> None:
    """Apply the rule difference, authorizing before revoking so that connections are not interrupted."""
    drifted = [name for name in _SIDES if update.differs(name)]
    for name in drifted:
        _check(name, update)
    changes = {name: dict(zip(_VERBS, _difference(update, name), strict=True)) for name in drifted}
    for verb in _VERBS:
        for name in drifted:
            side, peers = _SIDES[name]
            for rule in changes[name][verb]:
                request = {"GroupId": update.id, "IpPermissions": [_permission(rule, peers)]}
                update.call(f"{verb}{side}", request, done=_ALREADY)


_ALREADY: Final = ("InvalidPermission.Duplicate", "InvalidPermission.NotFound")


def _check(name: str, update: Update) -> None:
    """Refuse if the baseline has no rule list, or the revert would unintentionally remove all egress."""
    if name not in update.desired:
        raise UpdateFailed(f"the baseline has no {name}, so the rules to keep are unknown")
    undeclared = not isinstance(update.record.properties.get(name), list)
    if name == "SecurityGroupEgress" and undeclared and not update.desired[name]:
        raw = _flat(update.get("main.IpPermissionsEgress", ()), _DESTINATIONS)
        if not any(_allows_all(rule) for rule in raw):
            raise UpdateFailed("revoking the extra rules would leave the group with no egress at all")


def _difference(update: Update, name: str) -> tuple[list[_Rule], list[_Rule], list[_Rule]]:
    """Return (missing rules, rules with a changed description, extra rules)."""
    wanted, live = (
        {_source(_identity(r)): r for r in bag.get(name) or ()} for bag in (update.desired, update.live)
    )
    missing = [rule for source, rule in wanted.items() if source not in live]
    reworded = [
        rule
        for source, rule in wanted.items()
        if source in live and (rule.get("Description") or "") != (live[source].get("Description") or "")
    ]
    return missing, reworded, [rule for source, rule in live.items() if source not in wanted]


def _permission(rule: Mapping[str, Any], peers: _Sources) -> dict[str, Any]:
    made: dict[str, Any] = {"IpProtocol": str(rule.get("IpProtocol", "-1"))}
    made |= {name: int(rule[name]) for name in ("FromPort", "ToPort") if rule.get(name) is not None}
    for listed, members in peers:
        source = {theirs: rule[ours] for theirs, ours in members.items() if rule.get(ours)}
        if source:
            made[listed] = [source | _present(rule, "Description")]
    return made


def _revokes(desired: Any, live: Any) -> bool:
    kept, there = (
        {_source(_identity(rule)) for rule in rules} if isinstance(rules, list) else set()
        for rules in (desired, live)
    )
    return not there <= kept


def _described(update: Update, request: dict[str, Any]) -> dict[str, Any]:
    """Update the description in place. Revoking and reauthorizing the rule would interrupt traffic."""
    rule = dict(update.live)
    rule.pop("Description", None)
    if not update.unset("Description"):
        rule["Description"] = update.wanted("Description")
    return {**request, "IpPermissions": [_permission(rule, _SOURCES)]}


_WITH_PORTS: Final = frozenset({"tcp", "udp", "icmp", "icmpv6"})


def _port(member: str) -> Callable[[Mapping[str, Any]], Any]:
    """Normalize the port to -1 for protocols without ports (EC2 API, IpPermission)."""

    def stored(rule: Mapping[str, Any]) -> Any:
        declared = rule.get("IpProtocol")
        named = isinstance(declared, str | int) and ip_protocol(str(declared)) in _WITH_PORTS
        return rule.get(member) if named else -1

    return stored


_FROM_PORT: Final = Prop(stores=_port("FromPort"), evidence="IpPermission reference")
_PROTOCOL: Final = Prop(kind=Kind.PROTOCOL, evidence="IpPermission reference")
_TO_PORT: Final = Prop(stores=_port("ToPort"), evidence="IpPermission reference")

_RULES = By(
    _set_rules,
    (
        "AuthorizeSecurityGroupIngress",
        "UpdateSecurityGroupRuleDescriptionsIngress",
        "RevokeSecurityGroupIngress",
        "AuthorizeSecurityGroupEgress",
        "UpdateSecurityGroupRuleDescriptionsEgress",
        "RevokeSecurityGroupEgress",
    ),
)


def _group_rules(kind: str) -> Owner:
    def owner(record: Record, stack: Stack) -> Iterator[Any]:
        for other in stack.of_type(f"AWS::EC2::SecurityGroup{kind}"):
            if refers(other.properties.get("GroupId"), record) or record.physical_id == other.properties.get(
                "GroupName"
            ):
                yield {
                    key: value
                    for key, value in other.properties.items()
                    if key not in ("GroupId", "GroupName")
                }

    return owner


_GROUPS: Final = by_id("DescribeSecurityGroups", "SecurityGroups", "GroupId", "group-id", "{id.0}")

SECURITY_GROUP = ResourceType(
    name="AWS::EC2::SecurityGroup",
    service="ec2",
    gone=_GONE,
    calls=(Call("DescribeSecurityGroups", {"GroupIds": ["{id}"]}, at="SecurityGroups.0"),),
    batches=(_GROUPS,),
    properties={
        "GroupDescription": Prop(at="Description"),
        "GroupName": Prop(),
        "SecurityGroupEgress": Prop(
            read=_egress,
            write=_RULES,
            warn=Caution("all rules not in the baseline are revoked", _revokes),
            owned_by=_group_rules("Egress"),
        ),
        "SecurityGroupEgress.*.FromPort": _FROM_PORT,
        "SecurityGroupEgress.*.IpProtocol": _PROTOCOL,
        "SecurityGroupEgress.*.ToPort": _TO_PORT,
        "SecurityGroupIngress": Prop(
            read=_ingress,
            users_own=True,
            write=_RULES,
            warn=Caution("all rules not in the baseline are revoked", _revokes),
            owned_by=_group_rules("Ingress"),
            evidence=RECORDED,
        ),
        "SecurityGroupIngress.*.FromPort": _FROM_PORT,
        "SecurityGroupIngress.*.IpProtocol": _PROTOCOL,
        "SecurityGroupIngress.*.ToPort": _TO_PORT,
        "Tags": Prop(lambda tags: non_empty()(tag_list(tags)), write=TAGS),
        "VpcId": Prop(),
    },
    writes=(_RULES, TAGS),
)


_UNSTATED: Final = frozenset({"Description", "SourceSecurityGroupOwnerId"})
"""Fields ignored when matching rules. EC2 returns an owner id that most templates omit."""


def _ingress_rule(answer: Any, reading: Reading) -> Any:
    """Find the rule that matches the physical id `group|protocol|from|to` and the declared source."""
    groups = answer.get("SecurityGroups")
    if groups is None:
        raise EmptyAnswer("ec2:DescribeSecurityGroups", "SecurityGroups")
    _, protocol, *ports = reading.parts
    permissions = [
        p
        for group in groups
        for p in group.get("IpPermissions") or ()
        if ip_protocol(str(p.get("IpProtocol"))) == ip_protocol(protocol)
        and [str(p.get("FromPort", -1)), str(p.get("ToPort", -1))] == ports
    ]
    rule = _rule_of(list(_flat(permissions, _SOURCES)), reading)
    return rule if rule is ABSENT else rule | {"OfGroup": groups[0].get("GroupName")}


def _group_name(reading: Reading) -> Any:
    """Read GroupName, which a template may set to the group id."""
    declared = reading.get("props.GroupName")
    return declared if declared == reading.parts[0] else reading.get("main.OfGroup")


def _rule_of(rules: list[_Rule], reading: Reading) -> Any:
    for recorded in (reading.properties, reading.record.observed or {}):
        if any(recorded.get(name) for name in _SOURCE_NAMES - _UNSTATED):
            return _recorded_rule(rules, recorded)
    return next(iter(rules), ABSENT)


def _recorded_rule(rules: list[_Rule], recorded: Mapping[str, Any]) -> Any:
    """Find the rule with the recorded source, preferring an exact match."""
    declared = _identity({k: v for k, v in recorded.items() if k in _INGRESS})
    source = _source(declared)
    exact = (rule for rule in rules if _identity(rule) == declared)
    reworded = (rule for rule in rules if _source(_identity(rule)) == source)
    return next(exact, None) or next(reworded, ABSENT)


def _source(identity: frozenset[tuple[str, str]]) -> frozenset[tuple[str, str]]:
    return frozenset((k, v) for k, v in identity if k not in _UNSTATED)


_SOURCE_NAMES: Final = frozenset(ours for _, members in _SOURCES for ours in members.values())
_INGRESS: Final = ("IpProtocol", "FromPort", "ToPort", "Description", *sorted(_SOURCE_NAMES))

_DESCRIBE = Write(
    "UpdateSecurityGroupRuleDescriptionsIngress", {"GroupId": "{id.0}"}, style="bare", complete=_described
)

SECURITY_GROUP_INGRESS = ResourceType(
    name="AWS::EC2::SecurityGroupIngress",
    service="ec2",
    id_parts=4,
    gone=_GONE,
    calls=(Call("DescribeSecurityGroups", {"GroupIds": ["{id.0}"]}, at=_ingress_rule),),
    batches=(_GROUPS,),
    properties={
        "CidrIp": Prop(),
        "CidrIpv6": Prop(),
        "Description": Prop(write=_DESCRIBE),
        "FromPort": _FROM_PORT,
        "GroupId": Prop(at="id.0"),
        "GroupName": Prop(read=_group_name),
        "IpProtocol": _PROTOCOL,
        "SourcePrefixListId": Prop(),
        "SourceSecurityGroupId": Prop(),
        "SourceSecurityGroupName": Prop(
            unread="EC2 returns the id of the source group, not its name",
            held=True,
            evidence="UserIdGroupPair reference",
        ),
        "SourceSecurityGroupOwnerId": Prop(),
        "ToPort": _TO_PORT,
    },
    writes=(_DESCRIBE,),
)

SECURITY_GROUP_EGRESS = ResourceType(
    name="AWS::EC2::SecurityGroupEgress",
    properties={"FromPort": _FROM_PORT, "IpProtocol": _PROTOCOL, "ToPort": _TO_PORT},
)


TYPES = (SECURITY_GROUP, SECURITY_GROUP_INGRESS, SECURITY_GROUP_EGRESS)
