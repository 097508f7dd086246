"""An alert does not advise a template change that replaces the resource."""

from __future__ import annotations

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
