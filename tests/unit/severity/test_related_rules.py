"""An edited security group rule is rated among only the rules that can affect it."""

from dataclasses import replace

import pytest

from driftwarden.core.difference import Difference
from driftwarden.core.severity import SeverityLevel
from driftwarden.severity.classify import classify_change
from driftwarden.severity.preparation import list_related_elements
from driftwarden.severity.reverts.revert_concerns import iter_concerns

GROUP = "AWS::EC2::SecurityGroup"
PATH = ("SecurityGroupIngress",)


def build_rule(peer, port=443):
    field = "SourceSecurityGroupId" if peer.startswith("sg-") else "CidrIpv6" if ":" in peer else "CidrIp"
    return {"IpProtocol": "tcp", "FromPort": port, "ToPort": port, field: peer}


def add_rule(rule, declared):
    whole = Difference(path=PATH, expected=declared, live=[*declared, rule])
    return Difference(path=(*PATH, "key"), live=rule, parent=whole)


OFFICES = [build_rule(f"192.168.{number}.0/24") for number in range(20)]


@pytest.mark.parametrize(
    ("declared", "added", "is_covered"),
    [
        ("10.0.0.0/8", "10.1.2.0/24", True),
        ("10.1.2.0/24", "10.0.0.0/8", False),
        ("10.1.0.0/16", "10.2.2.0/24", False),
        ("2001:db8::/32", "2001:DB8:0:1::/64", True),
        ("0.0.0.0/0", "10.1.2.0/24", True),
        ("0.0.0.0/0", "sg-1", True),
        ("0.0.0.0/0", "2001:db8::/64", False),
        ("sg-1", "sg-1", True),
        ("sg-1", "sg-2", False),
    ],
)
def test_only_a_rule_that_covers_the_added_one_is_related(declared, added, is_covered):
    change = add_rule(build_rule(added), [*OFFICES, build_rule(declared, 22), build_rule(declared)])

    assert list_related_elements(change, GROUP) == [build_rule(declared)] * is_covered
    assert classify_change(change, GROUP).level is (SeverityLevel.LOW if is_covered else SeverityLevel.HIGH)


@pytest.mark.parametrize(
    ("peer", "level"), [("0.0.0.0/0", SeverityLevel.MEDIUM), ("10.0.0.0/8", SeverityLevel.HIGH)]
)
def test_a_public_web_port_is_less_severe_beside_another_public_rule(peer, level):
    change = add_rule(build_rule("0.0.0.0/0", 80), [*OFFICES, build_rule(peer)])

    assert classify_change(change, GROUP).level is level


@pytest.mark.parametrize(("others", "has_concern"), [([], False), ([build_rule("172.16.0.0/24")], True)])
def test_a_wider_rule_replaces_a_removed_one_only_if_no_other_added_rule_could(others, has_concern):
    removed = build_rule("10.1.2.0/24")
    live = [*OFFICES, build_rule("10.0.0.0/8"), *others]
    whole = Difference(path=PATH, expected=[*OFFICES, removed], live=live)
    edit = Difference(path=(*PATH, "key"), expected=removed, parent=whole)

    assert any(iter_concerns(edit, GROUP, {PATH[0]: live})) is has_concern


def test_a_copy_of_a_list_with_other_rules_is_indexed_again():
    change = add_rule(build_rule("10.1.2.0/24"), [build_rule("10.0.0.0/8")])
    assert classify_change(change, GROUP).level is SeverityLevel.LOW

    copy = replace(change, parent=replace(change.parent, expected=OFFICES))

    assert classify_change(copy, GROUP).level is SeverityLevel.HIGH
