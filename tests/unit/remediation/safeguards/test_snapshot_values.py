"""What a snapshot may tell a revert."""

from dataclasses import replace
from typing import Any
from unittest.mock import Mock

import pytest

from driftwarden.core.difference import Difference
from driftwarden.core.findings import ExpectedFrom, Kind, Suppression, SuppressionKind
from driftwarden.core.model import ABSENT, Acceptance, Properties, PropertyPath, ResourceState
from driftwarden.core.property_paths import replace_value
from driftwarden.core.rules.ignore_rules import RuleUsage
from driftwarden.properties.rules.elements import get_element
from driftwarden.remediation.plan.planner import plan_resource
from driftwarden.remediation.plan.removal import plan_removal
from driftwarden.remediation.plan.step import ResourcePlan
from driftwarden.remediation.safeguards.snapshot_values import (
    SNAPSHOT_LABEL,
    describe_earlier_value,
    find_snapshot_refusal,
    is_from_snapshot,
    is_initial,
)
from driftwarden.scan.evaluate.evaluation import StackEvaluator
from driftwarden.scan.resource.result import ComparedResource, EvaluatedResource, ReconciledResource
from driftwarden.scan.resource.trusted_values import find_initial_value
from driftwarden.scan.settings import ScanSettings
from tests.support.reverts.planning import expect_refusal, expect_resolved
from tests.support.scanners import make_scanner, rescan_offline, wrap_evaluated
from tests.support.tables import table

QUEUE, FUNCTION, BUCKET = "AWS::SQS::Queue", "AWS::Lambda::Function", "AWS::S3::Bucket"
BALANCER = "AWS::ElasticLoadBalancingV2::LoadBalancer"
RULE = {"Id": "old", "Status": "Enabled"}
RULES = ("LifecycleConfiguration", "Rules")
STATEMENT = {"Effect": "Allow", "Principal": "*", "Action": "sts:AssumeRole"}
CONDITION = {"Condition": {"StringEquals": {"aws:PrincipalOrgID": "o-1"}}}


def plan_claim(
    kind: str,
    live: Properties,
    path: PropertyPath,
    earlier: Any,
    template: Properties | None = None,
    *acceptances: Acceptance,
    **fields: Any,
) -> ResourcePlan:
    """Plan the revert of a resource whose snapshot claims an `earlier` value. Other drift is ignored."""
    record = ResourceState(
        logical_id="Subject", resource_type=kind, physical_id="subject", properties=template or {}, **fields
    )
    scanner, settings = (
        make_scanner(record, (), "drift", *acceptances),
        ScanSettings(undeclared="drift", strict=False),
    )
    # A forged snapshot can also influence the `expected_from` that a difference claims.
    claim = Difference(
        path=path, expected=earlier, live=get_element(kind, live, path), expected_from=ExpectedFrom.CAPTURE
    )
    compared = replace(rescan_offline(scanner, record, live, settings).compared, differences=())
    result = replace(ReconciledResource.from_compared(compared), differences=(claim,))
    result = StackEvaluator(scanner, (), settings.only, RuleUsage()).evaluate(result)
    return plan_resource(result, scanner, settings)


def test_field_added_to_a_declared_element_is_not_blamed_on_the_snapshot() -> None:
    target = {"Id": "worker", "Arn": "arn:aws:sqs:eu-west-1:111122223333:jobs"}
    record = ResourceState(
        logical_id="Rule",
        resource_type="AWS::Events::Rule",
        physical_id="rule",
        properties={"Targets": [target]},
    )
    scanner = make_scanner(record, (), "drift")
    settings = ScanSettings(undeclared="drift", strict=False)
    result = rescan_offline(scanner, record, {"Targets": [{**target, "Input": "{}"}]}, settings)
    planned = plan_removal(result, scanner)
    assert planned
    assert [item.cannot for item in planned.removal.items] == [
        "the value is nested in a list element that the template declares. Remove the value manually"
    ]


def lifecycle(*rules: Properties) -> Properties:
    return {"LifecycleConfiguration": {"Rules": list(rules)}}


def attribute(value: str) -> Properties:
    return {"Key": "idle_timeout.timeout_seconds", "Value": value}


@pytest.mark.parametrize(
    ("kind", "live", "path", "earlier", "template"),
    [
        (QUEUE, {"DelaySeconds": 9}, ("DelaySeconds",), 0, {}),
        (QUEUE, {"SqsManagedSseEnabled": False}, ("SqsManagedSseEnabled",), True, {}),
        (FUNCTION, {"TracingConfig": {"Mode": "Active"}}, ("TracingConfig", "Mode"), "PassThrough", {}),
        (FUNCTION, {"EphemeralStorage": {"Size": 2048}}, ("EphemeralStorage",), {"Size": 512}, {}),
        (BUCKET, lifecycle(RULE | {"ExpirationInDays": 1}), RULES, [RULE], lifecycle(RULE)),
        (
            BALANCER,
            {"LoadBalancerAttributes": [attribute("5")]},
            ("LoadBalancerAttributes", "idle_timeout.timeout_seconds"),
            attribute("60"),
            {},
        ),
    ],
)
def test_scalars_and_absence_are_written_with_a_label(
    kind: str, live: Properties, path: PropertyPath, earlier: Any, template: Properties
) -> None:
    planned = expect_resolved(plan_claim(kind, live, path, earlier, template))
    assert get_element(kind, planned.desired.values, path) == earlier
    assert planned.step.changes[0].details[0] == SNAPSHOT_LABEL


@pytest.mark.parametrize(
    ("kind", "live", "path", "earlier", "template"),
    [
        pytest.param(QUEUE, {}, ("KmsMasterKeyId",), "alias/theirs", {}, id="text"),
        pytest.param(QUEUE, {}, ("KmsMasterKeyId",), 999999999999, {}, id="number for a text"),
        pytest.param(QUEUE, {"DelaySeconds": 9}, ("DelaySeconds",), 0, {"DelaySeconds": 9}, id="declared"),
        pytest.param(QUEUE, {"DelaySeconds": 9}, ("DelaySeconds",), ABSENT, {"DelaySeconds": 9}, id="absent"),
        pytest.param(QUEUE, {}, ("Tags", "admin"), {"Key": "admin", "Value": True}, {}, id="element key"),
        pytest.param(FUNCTION, {}, ("Environment", "Variables", "DEBUG"), True, {}, id="map key"),
        pytest.param(FUNCTION, {}, ("TracingConfig", "Mode"), "Other", {}, id="not in the enum"),
        pytest.param(
            FUNCTION,
            {"Environment": {"Variables": {"A": "x"}}},
            ("Environment", "Variables", "A"),
            ABSENT,
            {"Environment": {"Variables": "<unknown>"}},
            id="within a value that is not a map",
        ),
        pytest.param(FUNCTION, {"Layers": ["a", "b"]}, ("Layers",), ["b", "a"], {}, id="order"),
        pytest.param(
            BUCKET, lifecycle(RULE), RULES, [RULE, {"Id": "new"}], lifecycle(RULE), id="new element"
        ),
        pytest.param(
            BUCKET, lifecycle(RULE, {"Id": "b"}), RULES, [{"Id": "b"}], lifecycle(RULE), id="declared element"
        ),
        pytest.param(
            "AWS::IAM::Role",
            {"AssumeRolePolicyDocument": {"Statement": [STATEMENT | CONDITION]}},
            ("AssumeRolePolicyDocument",),
            {"Statement": [STATEMENT]},
            {},
            id="part of a document",
        ),
        pytest.param(
            "AWS::CodeArtifact::Domain",
            {"PermissionsPolicyDocument": {"Version": "2012-10-17", "Statement": [STATEMENT]}},
            ("PermissionsPolicyDocument",),
            {"Version": "2012-10-17"},
            {},
            id="part of a policy whose schema is a plain object",
        ),
    ],
)
def test_anything_else_is_advice(
    kind: str, live: Properties, path: PropertyPath, earlier: Any, template: Properties
) -> None:
    assert "restore it manually" in (
        reason := expect_refusal(plan_claim(kind, live, path, earlier, template)).reason
    )
    assert "the snapshot" in reason


def test_no_echo_value_is_not_removed() -> None:
    path = ("Environment", "Variables", "A")
    live, template = ({"Environment": {"Variables": {"A": value}}} for value in ("x", "***"))
    assert expect_refusal(plan_claim(FUNCTION, live, path, ABSENT, template, no_echo_leaves=(path,)))


def test_harmful_write_has_a_risk_but_its_edit_keeps_its_severity() -> None:
    planned = expect_resolved(
        plan_claim(QUEUE, {"SqsManagedSseEnabled": True}, ("SqsManagedSseEnabled",), earlier=False)
    )
    (change,) = planned.step.changes
    assert [risk.severity for risk in planned.risks if SNAPSHOT_LABEL in risk.reason] == ["high"]
    assert change.severity == "low"
    # The reason of the write must not become the title of the edit in the event log.
    assert SNAPSHOT_LABEL not in change.reason


@pytest.mark.parametrize("template", [{"DelaySeconds": 0}, {}])
def test_snapshot_cannot_make_a_revert_undo_an_accepted_value(template: Properties) -> None:
    accepted = Acceptance(
        id="1", path=("DelaySeconds",), value=9, accepted_by="ann", accepted_at="2026-01-01T00:00:00Z"
    )
    planned = plan_claim(QUEUE, {"DelaySeconds": 9}, accepted.path, 0, template, accepted)
    assert planned == (None, [])


def make_result(kind: str, live: Properties, template: Properties, *own: Difference) -> EvaluatedResource:
    """`own` are the differences that the scan finds without the snapshot. The stack has the tag `team`."""
    record = ResourceState(
        logical_id="It", resource_type=kind, physical_id="it", properties=template, stack_tags={"team": "a"}
    )
    return replace(
        wrap_evaluated(ComparedResource(record=record, resource=Mock(), live=live, differences=own)), pairs=()
    )


def is_written(result: EvaluatedResource, claim: Difference) -> bool:
    return not find_snapshot_refusal(result, make_scanner(result.record, (), "drift"), claim)


def cors(*rules: Properties) -> Properties:
    return {"CorsRules": list(rules)}


def methods(names: str) -> Properties:
    """Return a value with an ordered list of enum values."""
    return cors({"AllowedMethods": names.split()})


def pairs(**values: str) -> list[Properties]:
    return [{"Key": key, "Value": value} for key, value in values.items()]


ATTRIBUTES = (BALANCER, "LoadBalancerAttributes")
CORS = (BUCKET, "CorsConfiguration")
HEALTH_CHECK = ("AWS::ElasticLoadBalancingV2::TargetGroup", "HealthCheckPath")
DELAY = (QUEUE, "DelaySeconds")
HTTP = {"Protocol": "HTTP", "HealthCheckProtocol": "HTTP"}
"""The default path of a health check depends on these."""
TAGS = (BUCKET, "Tags")


@table(
    "place, live, earlier, declared, is_allowed",
    {
        "default text": (HEALTH_CHECK, "/ping", "/", ABSENT, True),
        "text other than the default": (HEALTH_CHECK, "/ping", "/admin", ABSENT, False),
        "default of a declared value": (HEALTH_CHECK, "/ping", "/", "/ping", False),
        "text that unsets": (("AWS::Neptune::DBCluster", "NetworkType"), "DUAL", "IPV4", ABSENT, True),
        "text where AWS chooses": (("AWS::Glue::Job", "GlueVersion"), "5.0", "theirs", ABSENT, False),
        "declared text": ((QUEUE, "KmsMasterKeyId"), "b", "a", "a", True),
        "empty text for no value": ((QUEUE, "KmsMasterKeyId"), ABSENT, "", ABSENT, False),
        "number as text": (DELAY, 9, "5", ABSENT, True),
        "text for a number": (DELAY, 9, "five", ABSENT, False),
        "fraction": (("AWS::CloudWatch::Alarm", "Threshold"), 9, 0.5, ABSENT, True),
        "initial text": (
            ("AWS::AutoScaling::AutoScalingGroup", "TerminationPolicies"),
            ["OldestInstance"],
            ["Default"],
            ABSENT,
            True,
        ),
        "part of a document": (
            ("AWS::Events::Rule", "EventPattern"),
            {"a": 1, "b": 2},
            {"a": 1},
            ABSENT,
            False,
        ),
        "number beside an unchanged text": (
            CORS,
            cors({"Id": "a", "MaxAge": 9}),
            cors({"Id": "a", "MaxAge": 1}),
            ABSENT,
            True,
        ),
        "element removed": (CORS, methods("GET PUT"), methods("PUT"), ABSENT, True),
        "element added": (CORS, methods("PUT"), methods("GET PUT"), ABSENT, True),
        "element replaced in place": (CORS, methods("GET PUT"), methods("HEAD PUT"), ABSENT, True),
        "elements added and removed": (CORS, methods("GET PUT"), methods("HEAD"), ABSENT, False),
        "element removed, rest reordered": (CORS, methods("GET PUT HEAD"), methods("PUT GET"), ABSENT, False),
        "order of a set": (
            ("AWS::Route53::HealthCheck", "HealthCheckConfig"),
            {"Regions": ["a", "b"]},
            {"Regions": ["b", "a"]},
            ABSENT,
            True,
        ),
        "order of tags": (TAGS, pairs(a="1", b="2"), pairs(b="2", a="1"), ABSENT, True),
        "order of tags that the schema calls ordered": (
            ("AWS::ACMPCA::CertificateAuthority", "Tags"),
            pairs(a="1", b="2"),
            pairs(b="2", a="1"),
            ABSENT,
            True,
        ),
        "tag in a JSON map": (
            ("AWS::Batch::JobDefinition", "Tags"),
            {"a": "1", "b": "2"},
            {"a": "1"},
            ABSENT,
            True,
        ),
        "undeclared tag removed": (TAGS, pairs(a="1", b="2"), pairs(a="1"), pairs(a="1", c="3"), True),
        "declared tag added": (TAGS, pairs(b="2"), pairs(a="1", b="2"), pairs(a="1"), True),
        "stack tag removed": (TAGS, pairs(team="a", b="2"), pairs(b="2"), ABSENT, False),
        "number in a tag": (TAGS, pairs(a="1"), pairs(a="2"), ABSENT, False),
        "attributes in another order": (
            ATTRIBUTES,
            pairs(a="1", b="true"),
            pairs(b="false", a="2"),
            ABSENT,
            True,
        ),
        "attribute with another name": (ATTRIBUTES, pairs(a="1"), pairs(b="1"), ABSENT, False),
        "text in an attribute": (ATTRIBUTES, pairs(a="1"), pairs(a="their-bucket"), ABSENT, False),
        "declared attribute": (ATTRIBUTES, pairs(a="1"), pairs(a="2"), pairs(a="1"), False),
    },
)
def test_values_that_a_snapshot_may_supply(
    place: tuple[str, str], live: Any, earlier: Any, declared: Any, is_allowed: bool
) -> None:
    kind, name = place
    result = make_result(kind, replace_value(HTTP, (name,), live), replace_value({}, (name,), declared))
    assert is_written(result, Difference(path=(name,), expected=earlier, live=live)) is is_allowed


def test_default_does_not_replace_an_accepted_value() -> None:
    kind, name = HEALTH_CHECK
    accepted = Acceptance(
        id="1", path=(name,), value="/ok", accepted_by="ann", accepted_at="2026-01-01T00:00:00Z"
    )
    assert expect_resolved(plan_claim(kind, HTTP | {name: "/ping"}, (name,), "/", HTTP))
    assert expect_refusal(plan_claim(kind, HTTP | {name: "/ping"}, (name,), "/", HTTP, accepted))


@pytest.mark.parametrize("template", [{}, {"KmsMasterKeyId": "alias/a"}])
def test_snapshot_cannot_remove_a_declared_value_as_a_dependent(template: Properties) -> None:
    result = make_result(QUEUE, {"KmsMasterKeyId": "alias/a", "SqsManagedSseEnabled": False}, template)
    assert is_written(result, Difference(path=("SqsManagedSseEnabled",), expected=True)) is (not template)


EXTRA = Difference(path=("DelaySeconds",), live=9, kind=Kind.UNDECLARED)
EDIT = Difference(path=("DelaySeconds",), expected=1, live=9)
FOREIGN = Suppression(kind=SuppressionKind.OTHER_STACK)


@table(
    "own, claim, relies_on_snapshot",
    {
        "same removal": (EXTRA, EXTRA, False),
        "removal of another kind": (EXTRA, replace(EXTRA, kind=Kind.MODIFIED), True),
        "same value of another kind": (EDIT, replace(EDIT, kind=Kind.TEMPLATE_MISMATCH), False),
        "another value": (EDIT, replace(EDIT, expected=2), True),
        "suppressed without it": (replace(EDIT, suppression=FOREIGN), EDIT, True),
        "initial value": (EXTRA, replace(EXTRA, expected=0), False),
        "put-back": (Difference(path=()), Difference(path=(), expected={"Name": "a"}), False),
    },
)
def test_origin_of_a_difference(own: Difference, claim: Difference, relies_on_snapshot: bool) -> None:
    assert is_from_snapshot(make_result(QUEUE, {}, {}, own).compared, claim) is relies_on_snapshot


@table(
    "own, template, earlier, is_allowed",
    {
        "another stack declares it": (replace(EXTRA, suppression=FOREIGN), {}, 1, False),
        "another stack declares something else": (
            Difference(path=("Tags",), suppression=FOREIGN),
            {},
            1,
            True,
        ),
        "the scan also finds it undeclared": (EXTRA, {"DelaySeconds": ""}, ABSENT, True),
        "the scan expects the same text": (replace(EDIT, expected="text"), {}, "text", True),
        "undeclared, but a text": (EXTRA, {}, "text", False),
    },
)
def test_scan_without_the_snapshot_decides(
    own: Difference, template: Properties, earlier: Any, is_allowed: bool
) -> None:
    assert (
        is_written(make_result(QUEUE, {"DelaySeconds": 9}, template, own), replace(EDIT, expected=earlier))
        is is_allowed
    )


BLOCK = ("PublicAccessBlockConfiguration", "BlockPublicAcls")


@table(
    "kind, template, path, value",
    {
        "omitted object": (BUCKET, {}, BLOCK, True),
        "field of a declared object": (BUCKET, {BLOCK[0]: {}}, BLOCK, ABSENT),
        "attribute beside declared ones": (
            BALANCER,
            {ATTRIBUTES[1]: pairs(a="1")},
            (ATTRIBUTES[1], "idle_timeout.timeout_seconds"),
            attribute("60"),
        ),
        "AWS chooses it": ("AWS::Glue::Job", {}, ("GlueVersion",), ABSENT),
    },
)
def test_initial_value(kind: str, template: Properties, path: PropertyPath, value: Any) -> None:
    assert find_initial_value(make_result(kind, {}, template).record, {}, path) == value


def test_advice_says_that_a_value_was_absent() -> None:
    assert describe_earlier_value(make_result(QUEUE, {}, {}).compared, EXTRA).endswith(
        "DelaySeconds was absent"
    )


@table(
    "difference, expected",
    {
        "value that is expected from nowhere": (replace(EXTRA, expected=0), True),
        "removal": (EXTRA, False),
        "declared value": (EDIT, False),
    },
)
def test_initial_value_is_recognized(difference: Difference, expected: bool) -> None:
    assert is_initial(difference) is expected


def test_refusal_shows_the_earlier_value() -> None:
    planned = plan_claim(QUEUE, {"DelaySeconds": 9}, ("DelaySeconds",), 3, {"DelaySeconds": 9})
    assert "says that DelaySeconds was 3," in expect_refusal(planned).reason
