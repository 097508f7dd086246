"""A finding offers a revert unless its type's declaration refuses it, in which case the planner does too."""

from itertools import permutations
from typing import Any
from unittest.mock import Mock, patch

import pytest

from driftwarden.core.findings import Finding
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import ABSENT, LiveResource, Properties, ResourceState
from driftwarden.core.property_paths import replace_value
from driftwarden.remediation.plan.planner import plan_resource
from driftwarden.remediation.plan.removal import plan_removal
from driftwarden.resources.registry import list_types
from driftwarden.resources.services.elbv2.children import LISTENER_CHILDREN
from driftwarden.resources.spec.warnings import RevertWarning
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.scan.settings import ScanSettings
from tests.support.scanners import make_record, make_scanner, rescan_offline, scan_offline
from tests.support.tables import table

SETTINGS = ScanSettings(undeclared="drift", strict=True)


def plan(record: ResourceState, live: Properties) -> list[tuple[Finding, str]]:
    """Return each finding, with the reason for which the planner refuses it or ""."""
    scanner = make_scanner(record, (), "drift")
    result = rescan_offline(scanner, record, live, SETTINGS)
    reasons = {}
    with patch("driftwarden.remediation.plan.checks.SafeguardFinder.find", return_value=None):
        for finding in result.findings:
            _, refused = plan_resource(result, scanner, SETTINGS, [finding.path])
            reasons[finding.path] = "".join(entry.reason for entry in refused)
        if removal := plan_removal(result, scanner):
            reasons |= {item.path_segments: item.cannot for item in removal.removal.items}
    return [(finding, reasons[finding.path]) for finding in result.findings]


def build_index(key: str) -> dict[str, Any]:
    keys = [{"AttributeName": key, "KeyType": "HASH"}]
    return {"IndexName": "by-key", "KeySchema": keys, "Projection": {"ProjectionType": "ALL"}}


def build_table(*names: str, **others: Any) -> dict[str, Any]:
    return {"AttributeDefinitions": [{"AttributeName": n, "AttributeType": "S"} for n in names], **others}


INDEXED = build_table("id", "day", GlobalSecondaryIndexes=[build_index("day")])
LOCKED = {"ObjectLockConfiguration": {"ObjectLockEnabled": "Enabled"}, "ObjectLockEnabled": True}


@table(
    "kind, declared, live, reason",
    {
        "added limit": (
            "ApiGatewayV2::Stage",
            {},
            {"DefaultRouteSettings": {"ThrottlingRateLimit": 5}},
            "limit cannot be unset",
        ),
        "added index": ("DynamoDB::Table", build_table("id"), INDEXED, "index"),
        "recreated index": (
            "DynamoDB::Table",
            INDEXED,
            INDEXED | {"GlobalSecondaryIndexes": [build_index("id")]},
            "keys and projection",
        ),
        "check of a write": (
            "S3::Bucket",
            LOCKED | {"VersioningConfiguration": {"Status": "Suspended"}},
            LOCKED | {"VersioningConfiguration": {"Status": "Enabled"}},
            "versioning cannot be suspended",
        ),
        "replica's key": (
            "SecretsManager::Secret",
            {"ReplicaRegions": [{"Region": "eu-west-1", "KmsKeyId": "alias/a"}]},
            {"ReplicaRegions": [{"Region": "eu-west-1", "KmsKeyId": "alias/b"}]},
            "recreating the replica",
        ),
    },
)
def test_refused_value_is_not_offered(kind: str, declared: Any, live: Any, reason: str) -> None:
    findings = plan(make_record(kind, declared), live)
    assert findings
    for finding, refusal in findings:
        assert reason in refusal
        assert not finding.revertible, finding.path


@table(
    "kind, declared, live",
    {
        "changed limit": (
            "ApiGatewayV2::Stage",
            {"DefaultRouteSettings": {"ThrottlingRateLimit": 1}},
            {"DefaultRouteSettings": {"ThrottlingRateLimit": 5}},
        ),
        "deleted index with its attribute": ("DynamoDB::Table", INDEXED, build_table("id")),
        "one of two added groups": (
            "ElasticLoadBalancingV2::LoadBalancer",
            {"SecurityGroups": ["sg-1"]},
            {"SecurityGroups": ["sg-1", "sg-2", "sg-3"]},
        ),
        "value that needs another change": (
            "Cognito::UserPool",
            {"MfaConfiguration": "ON", "EnabledMfas": ["SOFTWARE_TOKEN_MFA"]},
            {"MfaConfiguration": "OFF", "EnabledMfas": []},
        ),
        "value that another change removes": (
            "RDS::DBInstance",
            {"StorageType": "gp2"},
            {"StorageType": "gp3", "StorageThroughput": 900},
        ),
    },
)
def test_writable_value_is_offered(kind: str, declared: Any, live: Any) -> None:
    findings = plan(make_record(kind, declared, declared), live)
    assert findings
    assert [finding.path for finding, _ in findings if not finding.revertible] == []


CONDITIONAL_REFUSALS = [
    pytest.param(spec.name, path, prop.refuse.text, id=f"{spec.name}.{path}")
    for spec in list_types()
    for path, prop in spec.properties.items()
    if isinstance(prop.refuse, RevertWarning) and "*" not in path
]
VALUE_KINDS: list[list[Any]] = [[ABSENT, 1, 2], [ABSENT, "a"], [[], ["a"]], [ABSENT, {"A": "a"}]]


@pytest.mark.sampled(20)
@pytest.mark.slow
@pytest.mark.parametrize(("kind", "path", "text"), CONDITIONAL_REFUSALS)
def test_offer_agrees_with_each_declared_refusal(kind: str, path: str, text: str) -> None:
    for pair in (pair for values in VALUE_KINDS for pair in permutations(values, 2)):
        captured, live = (replace_value({}, tuple(path.split(".")), value) for value in pair)
        for finding, refusal in plan(make_record(kind, captured, captured), live):
            assert not (finding.revertible and text in refusal), pair
            assert finding.revertible or refusal, pair


def build_rule(name: str, priority: int, listener: str = "listener") -> ResourceState:
    declared = {"ListenerArn": listener, "Priority": priority}
    return make_record("ElasticLoadBalancingV2::ListenerRule", declared, logical_id=name, physical_id=name)


@table(
    "other, live, offered",
    {
        "swapped": (build_rule("Api", 20), (20, 10), []),
        "shifted": (build_rule("Api", 20), (30, 10), ["Api"]),
        "free": (build_rule("Api", 20), (30, 40), ["Admin", "Api"]),
        "other listener": (build_rule("Api", 20, "other"), (20, 10), ["Admin", "Api"]),
    },
)
def test_priority_in_use_is_not_offered(other: ResourceState, live: Any, offered: list[str]) -> None:
    rules = (build_rule("Admin", 10), other)
    (report,) = scan_offline(*((rule, {"Priority": value}) for rule, value in zip(rules, live, strict=True)))
    assert [format_path(finding.path) for finding in report.findings] == ["Priority", "Priority"]
    assert sorted(finding.logical_id for finding in report.findings if finding.revertible) == offered


@pytest.mark.parametrize(("priority", "is_refused"), [(10, True), (20, False)])
def test_planner_reads_the_rule_that_may_have_the_priority(priority: int, is_refused: bool) -> None:
    rule = build_rule("Admin", 10)
    scanner = make_scanner(rule, [build_rule("Api", 20)], "drift")
    result = rescan_offline(scanner, rule, {"Priority": 30}, SETTINGS)
    with patch(
        "driftwarden.scan.resource.scanner.run_read", return_value=LiveResource({"Priority": priority})
    ):
        step, refused = plan_resource(result, scanner, SETTINGS)
    assert (step is None) is is_refused
    assert any("Api has the expected Priority" in entry.reason for entry in refused) is is_refused


@pytest.mark.parametrize(("priority", "is_refused"), [("10", True), ("20", False)])
def test_planner_finds_an_added_rule_with_the_priority(priority: str, is_refused: bool) -> None:
    rule = build_rule("Admin", 10)
    listener = make_record("ElasticLoadBalancingV2::Listener", logical_id="Web", physical_id="listener")
    scanner = make_scanner(rule, [listener], "drift")
    result = rescan_offline(scanner, rule, {"Priority": 30}, SETTINGS)
    added = Mock(listed={"Priority": priority}, collection=LISTENER_CHILDREN[0])
    scanned = Mock(children=Mock(additions={("Rules", "abc"): added}))
    with patch.object(ResourceScanner, "scan_resource", return_value=scanned):
        _, refused = plan_resource(result, scanner, SETTINGS)
    assert any("the added Rules.abc of Web has" in entry.reason for entry in refused) is is_refused
