"""An acceptance ends when the template's or the earlier value returns, and the same edit is then new."""

from dataclasses import replace
from typing import Any, NamedTuple

import pytest

from driftwarden.core.model import UnknownValue
from driftwarden.core.unknown_values import format_unknown
from tests.support.scan.captures import SOURCES, WatchedResource
from tests.support.scanners import make_record

pytestmark = pytest.mark.slow


class Case(NamedTuple):
    """A resource, and the properties that differ from the template before and after two edits."""

    kind: str
    declared: dict[str, Any]
    original: dict[str, Any]
    accepted: dict[str, Any]
    other: dict[str, Any]


def rules(*ports: int, **fields: str) -> dict[str, Any]:
    rule: dict[str, Any] = {"IpProtocol": "tcp", "CidrIp": "0.0.0.0/0", "Description": "web"}
    items = [rule | {"FromPort": port, "ToPort": port} for port in ports]
    return {"SecurityGroupIngress": [*items[:-1], *(item | fields for item in items[-1:])]}


def tags(**values: str) -> dict[str, Any]:
    return {"Tags": [{"Key": key, "Value": value} for key, value in values.items()]}


def targets(**fields: Any) -> dict[str, Any]:
    first, second = ({"Id": name, "Arn": f"arn:aws:sqs:us-east-1:111122223333:{name}"} for name in "ab")
    return {"Targets": [first, second | fields]}


def scalars(name: str, *values: Any) -> list[dict[str, Any]]:
    return [{name: value} for value in values]


GROUP, QUEUE = {"GroupDescription": "web"}, {"QueueName": "jobs"}
CASES = {
    "declared value": Case("SQS::Queue", {"DelaySeconds": 1}, *scalars("DelaySeconds", 1, 5, 9)),
    "undeclared value": Case("SQS::Queue", QUEUE, *scalars("DelaySeconds", 0, 5, 9)),
    "captured value": Case("Scheduler::Schedule", {"Name": "jobs"}, *scalars("Description", "a", "b", "c")),
    "new property": Case("SQS::Queue", QUEUE, {}, *scalars("KmsMasterKeyId", "alias/a", "alias/b")),
    "added rule": Case(
        "EC2::SecurityGroup", GROUP | rules(443), {}, rules(443, 22), rules(443, 22, Description="x")
    ),
    "first rule": Case("EC2::SecurityGroup", GROUP, rules(), rules(22), rules(22, Description="x")),
    "deleted rule": Case(
        "EC2::SecurityGroup", GROUP | rules(80, 443), {}, rules(80), rules(80, 443, Description="x")
    ),
    "added tag": Case("SQS::Queue", QUEUE | tags(a="1"), {}, tags(a="1", b="1"), tags(a="1", b="2")),
    "deleted tag": Case("SQS::Queue", QUEUE | tags(a="1", b="1"), {}, tags(a="1"), tags(a="1", b="2")),
    "field of an element": Case("Events::Rule", targets(), {}, targets(Input="1"), targets(Input="2")),
}


class AcceptedResource(WatchedResource):
    """A resource whose edit was reported and accepted. `paths` has that of the finding."""

    def __init__(self, source: str, case: Case, **fields: Any) -> None:
        self.original, self.accepted, self.other = (case.declared | values for values in case[2:])
        super().__init__(source, make_record(case.kind, case.declared, **fields), self.original)
        assert self.scan() == []
        self.paths = self.scan(self.accepted)
        assert self.paths
        self.accept()


@pytest.fixture(params=[(source, name) for source in SOURCES for name in CASES], ids="-".join)
def resource(request: pytest.FixtureRequest) -> AcceptedResource:
    return AcceptedResource(request.param[0], CASES[request.param[1]])


@pytest.mark.parametrize("is_scanned", [True, False])
def test_returned_value_is_no_drift_and_the_same_edit_is_new(
    resource: AcceptedResource, is_scanned: bool
) -> None:
    if is_scanned:
        assert (resource.scan(), bool(resource.suppressed)) == ([], True)
    assert (resource.scan(resource.original), resource.scan(), resource.suppressed) == ([], [], [])
    assert resource.scan(resource.accepted) == resource.scan() == resource.paths
    assert resource.scan(resource.original) == []


def test_another_value_is_drift_and_does_not_end_the_acceptance(resource: AcceptedResource) -> None:
    assert resource.scan(resource.other) == resource.scan() == resource.paths
    assert resource.scan(resource.accepted) == []


def test_ended_value_is_never_expected(resource: AcceptedResource) -> None:
    (acceptance,) = resource.acceptances
    assert resource.scan() == resource.scan(resource.original) == []
    assert resource.scan(resource.other) == resource.paths
    assert [item.expected for item in resource.differences] != [acceptance.value]


@pytest.mark.sampled(12)
@pytest.mark.parametrize("live", ["original", "accepted", "other"])
def test_deploy_does_not_revive_it(resource: AcceptedResource, live: str) -> None:
    assert resource.scan() == resource.scan(resource.original) == []
    resource.deploy(resource.record.properties, getattr(resource, live))
    assert resource.scan() == resource.scan() == ([] if live == "original" else resource.paths)
    assert resource.scan(resource.original) == []
    assert resource.scan(resource.accepted) == resource.paths


def test_value_can_be_accepted_again(resource: AcceptedResource) -> None:
    assert resource.scan(resource.original) == []
    assert resource.scan(resource.accepted)
    resource.accept()
    assert resource.scan() == resource.scan() == resource.scan(resource.original) == []
    assert resource.scan(resource.accepted) == resource.paths


def test_value_that_returns_during_a_deploy_ends_nothing(resource: AcceptedResource) -> None:
    assert resource.scan() == []
    resource.is_stable = False
    assert resource.scan(resource.original) == []
    resource.is_stable = True
    assert resource.scan(resource.accepted) == []


def test_unknown_value_returns_when_its_hash_does() -> None:
    declared = {"Description": format_unknown("Lookup.Value")}
    unknown = (UnknownValue(path=("Description",), reason="a custom resource returns it"),)
    case = Case("Events::Rule", declared, *scalars("Description", "a", "b", "c"))
    rule = AcceptedResource("cloudformation", case, unknown_values=unknown)
    assert (rule.scan(), rule.scan(rule.other), rule.scan(rule.accepted)) == ([], ["Description"], [])
    assert (rule.scan(rule.original), rule.suppressed) == ([], [])
    assert rule.scan(rule.accepted) == ["Description"]


def test_accepting_the_templates_value_leaves_no_acceptance() -> None:
    queue = AcceptedResource("cdkd", CASES["declared value"])
    (acceptance,) = queue.acceptances
    queue.acceptances = (replace(acceptance, value=1),)
    queue.record = replace(queue.record, cdkd_capture=queue.original)
    assert (queue.scan(queue.original), queue.suppressed) == ([], [])


def trust(*actions: list[str]) -> dict[str, Any]:
    statements = [{"Effect": "Allow", "Action": item, "Principal": {"AWS": "*"}} for item in actions]
    return {"AssumeRolePolicyDocument": {"Version": "2012-10-17", "Statement": statements}}


@pytest.mark.parametrize("source", SOURCES)
def test_accepted_policy_stays_accepted_when_it_is_reordered(source: str) -> None:
    declared, added = ["sts:AssumeRole"], ["sts:TagSession", "sts:SetSourceIdentity"]
    role = AcceptedResource(source, Case("IAM::Role", trust(declared), {}, trust(declared, added), {}))
    assert role.scan(trust(added[::-1], declared)) == []
    assert role.scan(trust([*added, "sts:SetContext"], declared)) == role.paths


def attributes(protection: str, *timeout: str) -> dict[str, Any]:
    pairs = zip(
        ("deletion_protection.enabled", "idle_timeout.timeout_seconds"), (protection, *timeout), strict=False
    )
    return {"LoadBalancerAttributes": [{"Key": key, "Value": value} for key, value in pairs]}


@pytest.mark.parametrize("source", SOURCES)
def test_snapshot_absorbs_no_omitted_attribute_beside_an_edit_of_a_declared_one(source: str) -> None:
    record = make_record("ElasticLoadBalancingV2::LoadBalancer", attributes("true"))
    balancer = WatchedResource(source, record, attributes("true", "60"))
    assert balancer.scan() == []
    paths = balancer.scan(attributes("false", "90"))
    balancer.deploy(record.properties, balancer.live)
    assert (len(paths), balancer.scan(), balancer.scan(attributes("true", "60"))) == (2, paths, [])
