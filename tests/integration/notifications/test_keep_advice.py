"""An alert does not advise a template change that replaces the resource."""

from typing import Any

import pytest

from tests.support.memory.fixtures import memory_environment  # noqa: F401
from tests.support.memory.single_resource import SingleResource


@pytest.mark.parametrize(
    ("edit", "warning"),
    [
        ({"DBSubnetGroupName": "private"}, "in the template would replace the resource"),
        ({"Engine": "mysql"}, "in the template can replace the resource"),
    ],
)
def test_alert_warns_of_a_replacement(
    monkeypatch: pytest.MonkeyPatch, edit: dict[str, str], warning: str
) -> None:
    declared = {"Engine": "postgres", "DBSubnetGroupName": "public"}
    database = SingleResource(monkeypatch, "AWS::RDS::DBInstance", declared)
    assert database.scan(declared) == []
    assert database.scan(declared | edit)
    email = " ".join(database.email.split())
    assert (warning in email, "update the template" in email) == (True, False)


def test_containment_that_a_deploy_would_replace_gets_both_warnings(monkeypatch: pytest.MonkeyPatch) -> None:
    cluster = SingleResource(monkeypatch, "AWS::RDS::DBCluster", {"PubliclyAccessible": True})
    assert cluster.scan({"PubliclyAccessible": True}) == []
    assert cluster.scan({"PubliclyAccessible": False})
    email = " ".join(cluster.email.split())
    assert "check with your team before you undo it. Changing this property in the template would" in email
    assert "restore it manually" not in email


@pytest.mark.parametrize("is_first", [True, False])
def test_alert_warns_of_an_added_outbound_rule_but_not_of_a_removed_rule(
    monkeypatch: pytest.MonkeyPatch, *, is_first: bool
) -> None:
    rule = {"IpProtocol": "tcp", "FromPort": 5432, "ToPort": 5432, "CidrIp": "10.1.0.0/16"}
    one = {"SecurityGroupEgress": [rule]}
    declared = {} if is_first else {"SecurityGroupEgress": [rule, rule | {"CidrIp": "10.2.0.0/16"}]}
    group = SingleResource(monkeypatch, "AWS::EC2::SecurityGroup", declared)
    assert group.scan(declared) == []
    assert group.scan(one)
    assert ("removes its default elements" in " ".join(group.email.split())) == is_first


@pytest.mark.parametrize(
    ("edit", "is_advised"),
    [({"LaunchTemplateData": {"ImageId": "ami-0c2d"}}, True), ({"VersionDescription": "second"}, False)],
)
def test_alert_says_that_instances_keep_an_edit_of_their_launch_template(
    monkeypatch: pytest.MonkeyPatch, edit: dict[str, Any], *, is_advised: bool
) -> None:
    declared = {"LaunchTemplateData": {"ImageId": "ami-0a1b"}, "VersionDescription": "first"}
    template = SingleResource(monkeypatch, "AWS::EC2::LaunchTemplate", declared)
    assert template.scan(declared) == []
    assert template.scan(declared | edit)
    assert ("also replace the instances" in " ".join(template.email.split())) is is_advised
