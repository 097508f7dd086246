"""Each tag and rule is reverted and accepted alone, and acceptances survive other releases."""

import json
from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.core.errors import StateError
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.selector import ResourceSelector
from driftwarden.scan.settings import ScanSettings
from tests.support.reverts.sandbox import BUCKET, REGION, Sandbox, list_drift

ACCEPTANCES = f"cdkd/_driftwarden/acceptances/Shop/{REGION}.json"
SSH, RDP = (f'Group:SecurityGroupIngress."tcp:{port}:0.0.0.0/0"' for port in (22, 3389))


def build_rule(port: int) -> dict[str, Any]:
    return {"IpProtocol": "tcp", "FromPort": port, "ToPort": port, "CidrIp": "0.0.0.0/0"}


def deploy_group(sandbox: Sandbox, group: str, *ports: int, observed: bool = True) -> None:
    rules = {"SecurityGroupIngress": list(map(build_rule, ports))} if ports else {}
    sandbox.record(
        "Group", "AWS::EC2::SecurityGroup", group, {"GroupDescription": "d", **rules}, observed=observed
    )


def create_open_group(sandbox: Sandbox, *declared: int, observed: bool = True, name: str = "web") -> str:
    """Deploy a group, then open SSH and RDP by hand."""
    ec2 = sandbox.client("ec2")
    group: str = ec2.create_security_group(GroupName=name, Description="d")["GroupId"]
    for port in declared:
        ec2.authorize_security_group_ingress(GroupId=group, **build_rule(port))
    deploy_group(sandbox, group, *declared, observed=observed)
    for port in (22, 3389):
        ec2.authorize_security_group_ingress(GroupId=group, **build_rule(port))
    return group


def select(sandbox: Sandbox, *paths: str) -> Sandbox:
    sandbox.settings = ScanSettings(strict=True, undeclared="drift", only=ResourceSelector.parse(paths))
    return sandbox


def list_findings(sandbox: Sandbox) -> set[str]:
    return {f"{f.logical_id}:{format_path(f.path)}" for f in list_drift(select(sandbox).scan())}


def list_ports(sandbox: Sandbox) -> set[int]:
    return {rule["FromPort"] for rule in sandbox.read("Group")["SecurityGroupIngress"]}


def edit_acceptances(sandbox: Sandbox, edit: Callable[[Any], object] = len) -> Any:
    s3 = sandbox.client("s3")
    document = json.load(s3.get_object(Bucket=BUCKET, Key=ACCEPTANCES)["Body"])
    edit(document)
    s3.put_object(Bucket=BUCKET, Key=ACCEPTANCES, Body=json.dumps(document))
    return document


@pytest.mark.parametrize("observed", [True, False])
@pytest.mark.parametrize("declared", [(), (443,)])
class TestTwoAddedRules:
    def test_one_is_reverted(self, sandbox: Sandbox, declared: tuple[int, ...], observed: bool) -> None:
        create_open_group(sandbox, *declared, observed=observed)
        assert [result.status for result in select(sandbox, SSH).revert()] == ["reverted"]
        assert list_ports(sandbox) == {*declared, 3389}

    def test_one_is_accepted(self, sandbox: Sandbox, declared: tuple[int, ...], observed: bool) -> None:
        create_open_group(sandbox, *declared, observed=observed)
        select(sandbox, SSH).accept()
        assert list_findings(sandbox) == {RDP}
        assert [result.status for result in sandbox.revert()] == ["reverted"]
        assert list_ports(sandbox) == {*declared, 22}


def test_acceptance_survives_the_deploy_of_another_rule(sandbox: Sandbox) -> None:
    group = create_open_group(sandbox, 443)
    select(sandbox, SSH).accept()
    deploy_group(sandbox, group, 443, 3389)
    assert list_findings(sandbox) == set()


def test_accepted_rule_that_a_deploy_removed_is_not_restored(sandbox: Sandbox) -> None:
    group = create_open_group(sandbox, 443)
    select(sandbox, SSH).accept()
    sandbox.client("ec2").revoke_security_group_ingress(GroupId=group, **build_rule(22))
    deploy_group(sandbox, group, 443, 3389)
    assert list_findings(sandbox) == set()


def test_acceptance_ends_when_the_resource_is_replaced(sandbox: Sandbox) -> None:
    create_open_group(sandbox, 443)
    select(sandbox).accept()
    create_open_group(sandbox, 443, name="replacement")
    assert list_findings(sandbox) == {SSH, RDP}


def test_fields_of_a_newer_release_survive_an_accept(sandbox: Sandbox) -> None:
    create_open_group(sandbox)
    select(sandbox, SSH).accept()
    edit_acceptances(sandbox, lambda d: (d.update(next=1), d["resources"]["Group"][0].update(next=2)))
    assert list_findings(sandbox) == {RDP}
    sandbox.accept()
    document = edit_acceptances(sandbox)
    assert [part.get("next") for part in (document, *document["resources"]["Group"])] == [1, 2, None]


@pytest.mark.parametrize(("version", "condition"), [(99, "newer version"), ("x", "corrupt")])
@pytest.mark.parametrize("declared", [(), (443,)])
def test_unusable_acceptances_block_removals(
    sandbox: Sandbox, declared: tuple[int, ...], version: Any, condition: str
) -> None:
    create_open_group(sandbox, *declared)
    select(sandbox, SSH).accept()
    edit_acceptances(sandbox, lambda document: document.update(schemaVersion=version))
    assert condition in sandbox.state.acceptances_error
    assert select(sandbox).revert() == []
    assert "could not be loaded" in sandbox.list_refusal_reasons()[0]


def test_newer_acceptances_are_never_replaced(sandbox: Sandbox) -> None:
    create_open_group(sandbox, 443)
    select(sandbox, SSH).accept()
    before = edit_acceptances(sandbox, lambda document: document.update(schemaVersion=99)), sandbox.document
    with pytest.raises(StateError, match="upgrade"):
        select(sandbox).accept()
    assert (edit_acceptances(sandbox), sandbox.document) == before
