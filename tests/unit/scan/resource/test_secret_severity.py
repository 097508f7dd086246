"""An edit is rated as high where the template has a secret as where it has the plain value."""

import json
from dataclasses import replace
from typing import Any
from unittest.mock import patch

import pytest

from driftwarden.compare.coverage import is_editable
from driftwarden.core.findings import ExpectedFrom, Finding
from driftwarden.core.model import PropertyPath
from driftwarden.core.property_paths import iter_leaves, map_leaves
from driftwarden.core.severity import SeverityLevel
from driftwarden.properties.rules.properties import get_record_context
from driftwarden.scan.snapshots.values.undeclared_values import is_externally_managed
from tests.support.scan.captures import SOURCES, WatchedResource
from tests.support.scan.harmful_changes import CASES, PROTECTIONS, build_properties
from tests.support.scanners import make_record

VENDOR = "arn:aws:iam::444455556666:role/planted-vendor"
OTHER = "arn:aws:iam::999999999999:role/planted-other"
RANGE = "203.0.113.0/24"
SSH = {"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22}
READ = {"Effect": "Allow", "Action": "s3:GetObject", "Resource": "*"}


def rate(
    source: str, kind: str, deployed: Any, secret: Any, live: Any, mask: str = "***"
) -> tuple[Finding, ...]:
    """Return the findings of an edit, if the template has `mask` in place of the `secret` value."""
    leaves: tuple[PropertyPath, ...] = tuple(path for path, leaf in iter_leaves(deployed) if leaf == secret)
    declared = map_leaves(deployed, lambda leaf: mask if leaf == secret else leaf)
    record = make_record(kind, declared, no_echo_leaves=leaves if mask == "***" else ())
    with patch("driftwarden.scan.resource.scanner.fill_unmodeled_fields", lambda _c, _e, values, _d: values):
        resource = WatchedResource(source, record, declared)
        resource.scan(deployed)
        return resource.rate(live)


def trust(principal: str) -> dict[str, Any]:
    statement = {"Effect": "Allow", "Principal": {"AWS": principal}, "Action": "sts:AssumeRole"}
    return {"AssumeRolePolicyDocument": {"Statement": [statement]}}


def queue_policy(principal: str) -> dict[str, Any]:
    statement = {"Effect": "Allow", "Principal": {"AWS": principal}, "Action": "sqs:SendMessage"}
    return {"PolicyDocument": {"Statement": statement}}


def inline(**fields: str) -> dict[str, Any]:
    return {"Policies": [{"PolicyName": "app", "PolicyDocument": {"Statement": [READ | fields]}}]}


@pytest.mark.parametrize("mask", ["***", "{{resolve:secretsmanager:unreadable}}"])
@pytest.mark.parametrize("source", SOURCES)
@pytest.mark.parametrize(
    ("kind", "build", "secret", "edited", "rule"),
    [
        ("IAM::Role", trust, VENDOR, "*", "A-TRUST-ANY"),
        ("IAM::Role", trust, VENDOR, OTHER, "A-ACCOUNT"),
        ("IAM::Role", lambda action: inline(Action=action), "s3:PutObject", "*", "A-ADMIN"),
        ("SQS::QueuePolicy", queue_policy, VENDOR, "*", "P-RES-PUB"),
        ("Lambda::Permission", lambda principal: {"Principal": principal}, VENDOR, "*", "P-RES-PUB"),
        ("Lambda::Function", lambda role: {"Role": role}, VENDOR, OTHER, "A-ACCOUNT"),
        ("EC2::SecurityGroupIngress", lambda cidr: SSH | {"CidrIp": cidr}, RANGE, "0.0.0.0/0", "P-SG-ADMIN"),
        (
            "EC2::SecurityGroup",
            lambda cidr: {"SecurityGroupIngress": [SSH | {"CidrIp": cidr}]},
            RANGE,
            "0.0.0.0/0",
            "P-SG-ADMIN",
        ),
    ],
)
def test_replaced_secret_is_rated_by_its_live_value(
    source: str, mask: str, kind: str, build: Any, secret: str, edited: str, rule: str
) -> None:
    findings = rate(source, kind, build(secret), secret, build(edited), mask)
    assert (SeverityLevel.CRITICAL, rule) in [(item.severity.level, item.severity.rule) for item in findings]
    assert "planted" not in repr(findings)
    assert RANGE not in repr(findings)


@pytest.mark.parametrize("source", SOURCES)
@pytest.mark.parametrize(("cidr", "level"), [("0.0.0.0/0", "critical"), (RANGE, "high")])
def test_changed_port_is_rated_with_the_secret_range_beside_it(source: str, cidr: str, level: str) -> None:
    rule = SSH | {"FromPort": 443, "ToPort": 443, "CidrIp": cidr}
    (finding,) = rate(source, "EC2::SecurityGroupIngress", rule, cidr, rule | {"FromPort": 22})
    assert finding.severity.level == level


@pytest.mark.parametrize(("name", "level"), [("GREETING", "medium"), ("DB_PASSWORD", "high")])
def test_changed_secret_is_a_credential_only_by_its_name_or_form(name: str, level: str) -> None:
    before, after = ({"Environment": {"Variables": {name: text}}} for text in ("planted-one", "planted-two"))
    (finding,) = rate("cloudformation", "Lambda::Function", before, "planted-one", after)
    assert finding.severity.level == level


def test_value_that_the_snapshot_hashes_is_rated_by_its_live_value() -> None:
    def containers(**fields: str) -> dict[str, Any]:
        return {"ContainerDefinitions": [{"Name": "app", **fields}]}

    task = WatchedResource("cloudformation", make_record("ECS::TaskDefinition", containers()), {})
    assert task.scan(containers(User="app")) == []
    (finding,) = task.rate(containers(User="pg://app:planted-Zq7c41be09@db/shop"))
    assert (finding.expected_from, finding.severity.level) == (ExpectedFrom.SNAPSHOT, SeverityLevel.HIGH)
    assert "planted" not in repr(finding)


EDITS = [*CASES, *([floor, *edit] for floor, _, *edit in PROTECTIONS)]


def is_hashed(kind: str, path: str) -> bool:
    """Return whether a scan keeps a hash of the live value where the template has a secret."""
    props = [get_record_context(make_record(kind, {}))]
    for name in path.split("."):
        props.append(props[-1].element if name == "*" else props[-1].get_child(name))
    is_skipped = any(prop.never_read_back or is_externally_managed(prop) for prop in props)
    return not is_skipped and is_editable(f"AWS::{kind}", props[-1].schema_path)


SCALAR_EDITS = [
    case for case in EDITS if case[3][0] not in "-[{" and case[4] != "-" and is_hashed(case[1], case[2])
]


@pytest.mark.slow
@pytest.mark.parametrize("case", SCALAR_EDITS, ids=lambda case: f"{case[1]}.{case[2]}")
def test_harmful_edit_of_a_secret_is_rated_high_enough(case: list[str]) -> None:
    floor, kind, path, deployed, live = case
    before, after = (build_properties(path, text) for text in (deployed, live))
    findings = rate("cloudformation", kind, before, json.loads(deployed), after)
    levels = [item.severity.level for item in findings]
    assert any(level.is_at_least(SeverityLevel(floor)) for level in levels), levels


@pytest.mark.parametrize("mask", ["***", "{{resolve:ssm:/office}}"])
@pytest.mark.parametrize("source", SOURCES)
def test_secret_range_of_an_ingress_resource_is_not_reported_on_its_group(source: str, mask: str) -> None:
    rule = make_record("EC2::SecurityGroupIngress", SSH | {"GroupId": "sg-1", "CidrIp": mask})
    group = replace(make_record("EC2::SecurityGroup", {}), logical_id="Group", physical_id="sg-1")
    resource = WatchedResource(source, group, {"SecurityGroupIngress": []}, siblings=[rule])
    office, world = (SSH | {"CidrIp": block} for block in (RANGE, "0.0.0.0/0"))
    assert resource.scan({"SecurityGroupIngress": [office]}) == []
    assert resource.scan({"SecurityGroupIngress": [office, world]}) == [
        'SecurityGroupIngress."tcp:22:0.0.0.0/0"'
    ]


OWN_POLICY = "arn:aws:iam::111122223333:policy/planted-own"
ADMINISTRATOR = "arn:aws:iam::aws:policy/AdministratorAccess"


def watch_secret_list(kind: str, name: str, deployed: list[str], *siblings: Any) -> WatchedResource:
    """Return a scanned resource whose whole list is one `NoEcho` parameter."""
    record = make_record(kind, {name: "***"}, no_echo_leaves=((name,),))
    resource = WatchedResource("cloudformation", record, {name: deployed}, siblings=siblings)
    assert resource.scan() == []
    return resource


@pytest.mark.parametrize(
    ("kind", "name", "live", "rule"),
    [
        ("IAM::Role", "ManagedPolicyArns", [OWN_POLICY, ADMINISTRATOR], "A-ADMIN"),
        ("CloudWatch::Alarm", "AlarmActions", [], "L-ALARM-OFF"),
    ],
)
def test_secret_list_is_rated_by_its_elements(kind: str, name: str, live: list[str], rule: str) -> None:
    (finding,) = watch_secret_list(kind, name, [OWN_POLICY]).rate({name: live})
    assert finding.severity.rule == rule
    assert "planted" not in repr(finding)


def test_policy_that_a_resource_attaches_is_no_edit_of_a_secret_list() -> None:
    arn = "arn:aws:iam::111122223333:policy/shared"
    policy = make_record("IAM::ManagedPolicy", {"Roles": ["it"]}, logical_id="Shared", physical_id=arn)
    role = watch_secret_list("IAM::Role", "ManagedPolicyArns", [OWN_POLICY], policy)
    assert role.scan({"ManagedPolicyArns": [OWN_POLICY, arn]}) == []
