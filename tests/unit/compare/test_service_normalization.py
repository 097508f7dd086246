"""Values that services rewrite, each with edits that the rule must not hide."""

import json
from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.properties.rules.context import ComparisonResult

Diff = Callable[..., ComparisonResult]

LAMBDA = "arn:aws:lambda:eu-west-1:111122223333:function:enrich:$LATEST"
API = "arn:aws:execute-api:eu-west-1:111122223333:subject"


def _build_api_policy(resource: str, effect: str = "Allow") -> dict[str, Any]:
    grant = {"Effect": effect, "Principal": "*", "Action": "execute-api:Invoke", "Resource": resource}
    return {"Version": "2012-10-17", "Statement": [grant]}


def _build_queue_policy(*sids: str | None) -> dict[str, Any]:
    grant = {"Effect": "Allow", "Principal": "*", "Action": "sqs:SendMessage"}
    numbered = [
        {**grant, "Resource": f"q{number}"} | ({} if sid is None else {"Sid": sid})
        for number, sid in enumerate(sids)
    ]
    return {"PolicyDocument": {"Version": "2012-10-17", "Statement": numbered}}


def _build_stream(kind: str, *parameters: tuple[str, str]) -> dict[str, Any]:
    listed = [{"ParameterName": name, "ParameterValue": value} for name, value in parameters]
    processing = {"Enabled": True, "Processors": [{"Type": "Lambda", "Parameters": listed}]}
    return {f"{kind}DestinationConfiguration": {"ProcessingConfiguration": processing}}


def _build_lifecycle(*rules: tuple[int, int]) -> dict[str, Any]:
    text = json.dumps({"rules": [{"rulePriority": rank, "countNumber": count} for rank, count in rules]})
    return {"LifecyclePolicy": {"LifecyclePolicyText": text}}


def _build_guardrail(*filters: tuple[str, str]) -> dict[str, Any]:
    return {"ContentPolicyConfig": {"FiltersConfig": [{"Type": t, "InputStrength": s} for t, s in filters]}}


def _build_trigger(*branches: str) -> dict[str, Any]:
    push = {"Branches": {"Includes": list(branches)}}
    return {"Triggers": [{"ProviderType": "CodeStar", "GitConfiguration": {"Push": [push]}}]}


def _build_criterion(**tests: Any) -> dict[str, Any]:
    return {"FindingCriteria": {"Criterion": {"severity": tests}}}


def _build_cost_rules(*services: str, **extra: str) -> dict[str, Any]:
    return {"Rules": json.dumps([{"Value": "x", "Rule": {"Values": list(services)}, **extra}], indent=2)}


def _build_mappings(*subnets: str) -> dict[str, Any]:
    return {"SubnetMappings": [{"SubnetId": subnet, "AllocationId": f"eip{subnet}"} for subnet in subnets]}


def _build_ttl(**block: Any) -> dict[str, Any]:
    return {"TimeToLiveSpecification": block}


def _build_user(*names: str, mail: str = "a@example.org") -> dict[str, Any]:
    return {"UserAttributes": [{"Name": name, "Value": mail} for name in names]}


def _build_document(content: Any) -> dict[str, Any]:
    return {"Content": content}


def _build_replica(mode: str | None) -> dict[str, Any]:
    return {"Replicas": [{"Region": "eu-west-1", "GlobalTableSettingsReplicationMode": mode}]}


def _build_expiry(**rule: Any) -> dict[str, Any]:
    return {"LifecycleConfiguration": {"Rules": [{"Id": "old", "Status": "Enabled", **rule}]}}


_COLD = {"StorageClass": "GLACIER", "TransitionInDays": 90}
LEVELS = {"BrokerLogs": {"CloudWatchLogs": {"Enabled": False}, "S3": {"Enabled": True, "Bucket": "b"}}}
S3_LOGS = {"BrokerLogs": {"S3": {"Enabled": True, "Bucket": "b", "Prefix": ""}}}
NO_LOGS = {"BrokerLogs": {"S3": {"Enabled": False, "Bucket": "b"}}}

NORMALIZATION_CASES: dict[str, tuple[str, dict[str, Any], dict[str, Any], list[dict[str, Any]]]] = {
    "an access string": (
        "AWS::ElastiCache::User",
        {"AccessString": "on ~app:* +@read"},
        {"AccessString": "on ~app:* -@all +@read"},
        [
            {"AccessString": "on ~app:* +@all +@read"},
            {"AccessString": "on ~* -@all +@read"},
            {"AccessString": "on ~app:* -@all +@read +@write"},
            {"AccessString": "off ~app:* -@all +@read"},
        ],
    ),
    "an access string that grants everything": (
        "AWS::MemoryDB::User",
        {"AccessString": "on ~* +@all"},
        {"AccessString": "on ~* +@all"},
        [{"AccessString": "on ~* -@all +@all"}, {"AccessString": "on ~* -@all"}],
    ),
    "an object that is kept as YAML": (
        "AWS::SSM::Document",
        _build_document({"schemaVersion": "2.2", "count": 5, "steps": [{"run": ["ls", "pwd"], "on": True}]}),
        _build_document("schemaVersion: '2.2'\ncount: 5\nsteps:\n- on: true\n  run: [ls, pwd]\n"),
        [
            _build_document("schemaVersion: '2.2'\ncount: 6\nsteps:\n- on: true\n  run: [ls, pwd]\n"),
            _build_document("schemaVersion: '2.2'\ncount: 5\nsteps:\n- on: true\n  run: [pwd, ls]\n"),
            _build_document("schemaVersion: '2.2'\ncount: 5\nsteps: []\n"),
            _build_document("schemaVersion: '2.2'\ncount: 5\nsteps: [*nowhere]\n"),
            _build_document("schemaVersion: '2.2\n"),
            _build_document("a: &a [x, x]\nb: &b [*a, *a]\nc: [*b, *b]\n"),
            _build_document(""),
        ],
    ),
    "deprecated members of a lifecycle rule": (
        "AWS::S3::Bucket",
        _build_expiry(NoncurrentVersionExpirationInDays=30, Transition=_COLD,
         NoncurrentVersionTransition=_COLD),
        _build_expiry(
            NoncurrentVersionExpiration={"NoncurrentDays": 30},
            Transitions=[_COLD],
            NoncurrentVersionTransitions=[_COLD],
        ),
        [
            _build_expiry(
                NoncurrentVersionExpiration={"NoncurrentDays": days},
                Transitions=[_COLD | {"TransitionInDays": later}],
                NoncurrentVersionTransitions=[_COLD | {"TransitionInDays": last}],
            )
            for days, later, last in ((3, 90, 90), (30, 9, 90), (30, 90, 9))
        ]
        + [_build_expiry(Transitions=[_COLD], NoncurrentVersionTransitions=[_COLD]), _build_expiry()],
    ),
    "a replica's default replication mode": (
        "AWS::DynamoDB::GlobalTable",
        _build_replica("ENABLED"),
        _build_replica("ENABLED"),
        [_build_replica("DISABLED"), _build_replica("ENABLED_WITH_OVERRIDES"), _build_replica(None)],
    ),
    "a timestamp without milliseconds": (
        "AWS::S3::Bucket",
        _build_expiry(Transitions=[{"StorageClass": "GLACIER",
         "TransitionDate": "2030-01-01T00:00:00.000Z"}]),
        _build_expiry(Transitions=[{"StorageClass": "GLACIER", "TransitionDate": "2030-01-01T00:00:00Z"}]),
        [
            _build_expiry(Transitions=[{"StorageClass": "GLACIER", "TransitionDate": date}])
            for date in ("2030-01-01T00:00:01Z", "2031-01-01T00:00:00Z", "tomorrow")
        ],
    ),
    "a write-only list returned empty": (
        "AWS::AmazonMQ::Broker",
        {"EngineType": "RABBITMQ", "Users": [{"Username": "u", "Password": "a-long-one"}]},
        {"EngineType": "RABBITMQ", "Users": []},
        [{"EngineType": "ACTIVEMQ", "Users": []}],
    ),
    "an expanded IPv6 CIDR": (
        "AWS::WAFv2::IPSet",
        {"Addresses": ["2001:db8::/32", "10.0.0.0/8"]},
        {"Addresses": ["10.0.0.0/8", "2001:db8:0:0:0:0:0:0/32"]},
        [
            {"Addresses": ["2001:db8:0:0:0:0:0:0/32"]},
            {"Addresses": ["10.0.0.0/8", "2001:db8:0:0:0:0:0:0/31"]},
            {"Addresses": ["10.0.0.0/8", "::/0"]},
        ],
    ),
    "a tier that the service chooses": (
        "AWS::SSM::Parameter",
        {"Tier": "Intelligent-Tiering"},
        {"Tier": "Advanced"},
        [],
    ),
    "a tier that the template chooses": (
        "AWS::SSM::Parameter",
        {"Tier": "Standard"},
        {"Tier": "Standard"},
        [{"Tier": "Advanced"}],
    ),
    "an API's own ARN in its policy": (
        "AWS::ApiGateway::RestApi",
        {"Policy": _build_api_policy("execute-api:/*")},
        {"Policy": json.dumps(_build_api_policy(f"{API}/*"))},
        [
            {"Policy": json.dumps(_build_api_policy(f"{API}/*/GET/admin"))},
            {"Policy": json.dumps(_build_api_policy(f"{API}2/*"))},
            {"Policy": json.dumps(_build_api_policy(f"{API}/*", "Deny"))},
            {"Policy": json.dumps(_build_api_policy("*"))},
        ],
    ),
    "statements without an id": (
        "AWS::SQS::QueuePolicy",
        _build_queue_policy(None, None),
        _build_queue_policy("0", "1"),
        [_build_queue_policy("0"), _build_queue_policy("Admin", "1"), _build_queue_policy("0", "1", "2")],
    ),
    "statements with an id": (
        "AWS::SQS::QueuePolicy",
        _build_queue_policy("1", None),
        _build_queue_policy("1", None),
        [_build_queue_policy("2", None), _build_queue_policy("1", "2")],
    ),
    **{
        f"a processor of {kind}": (
            "AWS::KinesisFirehose::DeliveryStream",
            _build_stream(kind, ("RoleArn", "r"), ("LambdaArn", LAMBDA)),
            _build_stream(kind, ("LambdaArn", LAMBDA), ("NumberOfRetries", "3"), ("RoleArn", "r")),
            [
                _build_stream(kind, ("LambdaArn", f"{LAMBDA}x"), ("NumberOfRetries", "3"), ("RoleArn", "r")),
                _build_stream(kind, ("LambdaArn", LAMBDA), ("NumberOfRetries", "3")),
            ],
        )
        for kind in ("ExtendedS3", "HttpEndpoint", "Redshift", "Splunk", "Snowflake", "Iceberg")
    },
    "lifecycle rules by their rank": (
        "AWS::ECR::Repository",
        _build_lifecycle((2, 30), (1, 14)),
        _build_lifecycle((1, 14), (2, 30)),
        [_build_lifecycle((1, 30), (2, 14)), _build_lifecycle((1, 14)), _build_lifecycle((1, 14), (2, 31))],
    ),
    "filters keyed by type": (
        "AWS::Bedrock::Guardrail",
        _build_guardrail(("HATE", "HIGH"), ("VIOLENCE", "MEDIUM")),
        _build_guardrail(("VIOLENCE", "MEDIUM"), ("HATE", "HIGH")),
        [
            _build_guardrail(("VIOLENCE", "HIGH"), ("HATE", "MEDIUM")),
            _build_guardrail(("HATE", "HIGH")),
            _build_guardrail(("HATE", "HIGH"), ("VIOLENCE", "MEDIUM"), ("INSULTS", "LOW")),
        ],
    ),
    "names that no schema calls a set": (
        "AWS::CodePipeline::Pipeline",
        _build_trigger("main", "release/*"),
        _build_trigger("release/*", "main"),
        [_build_trigger("main", "release/*", "dev"), _build_trigger("main"), _build_trigger("main", "main")],
    ),
    "the new name of a criterion": (
        "AWS::GuardDuty::Filter",
        _build_criterion(Gte=4),
        _build_criterion(GreaterThanOrEqual=4),
        [_build_criterion(GreaterThanOrEqual=9), _build_criterion(LessThanOrEqual=4),
         _build_criterion(GreaterThan=4)],
    ),
    "a reformatted document with added defaults": (
        "AWS::CE::CostCategory",
        {"Rules": '[{"Value":"x","Rule":{"Values":["a","b"]}}]'},
        _build_cost_rules("a", "b", Type="REGULAR"),
        [_build_cost_rules("a"), _build_cost_rules("a", "c", Type="REGULAR"),
         _build_cost_rules("a", "b", Value="y"),
         {"Rules": "[]"}],
    ),
    "a number in a service's own settings": (
        "AWS::SNS::Topic",
        {"ArchivePolicy": {"MessageRetentionPeriod": 30}},
        {"ArchivePolicy": {"MessageRetentionPeriod": "30"}},
        [{"ArchivePolicy": {"MessageRetentionPeriod": "3"}}, {"ArchivePolicy": {}}],
    ),
    "subnets under another name": (
        "AWS::ElasticLoadBalancingV2::LoadBalancer",
        _build_mappings("a", "b"),
        {"Subnets": ["b", "a"]},
        [{"Subnets": ["a"]}, {"Subnets": ["a", "c"]}, {"Subnets": ["a", "b", "c"]}, {}],
    ),
    "a block that is off, and left out": (
        "AWS::DynamoDB::Table",
        _build_ttl(AttributeName="gone_at", Enabled=False),
        {},
        [_build_ttl(AttributeName="gone_at", Enabled=True), _build_ttl(AttributeName="other", Enabled=True)],
    ),
    "a disabled object without its other fields": (
        "AWS::DynamoDB::Table",
        _build_ttl(AttributeName="gone_at", Enabled=False),
        _build_ttl(Enabled=False),
        [_build_ttl(Enabled=True), _build_ttl(AttributeName="other", Enabled=False)],
    ),
    "a block that is on": (
        "AWS::DynamoDB::Table",
        _build_ttl(AttributeName="gone_at", Enabled=True),
        _build_ttl(AttributeName="gone_at", Enabled=True),
        [{}, _build_ttl(AttributeName="gone_at", Enabled=False), _build_ttl(Enabled=True)],
    ),
    "a block that is off inside of another": (
        "AWS::MSK::Cluster",
        {"LoggingInfo": LEVELS},
        {"LoggingInfo": S3_LOGS},
        [{"LoggingInfo": NO_LOGS}, {"LoggingInfo": {"BrokerLogs": {**LEVELS["BrokerLogs"],
            "CloudWatchLogs": {"Enabled": True}}}}],
    ),
    "attributes that a directory adds": (
        "AWS::Cognito::UserPoolUser",
        _build_user("email"),
        _build_user("sub", "email"),
        [_build_user("sub"), _build_user("email", mail="eve@example.org")],
    ),
    "a name with cdkd's stack prefix": (
        "AWS::Events::EventBus",
        {"Name": "orders"},
        {"Name": "Shop-orders"},
        [{"Name": "Other-orders"}, {"Name": "Shop-payments"}],
    ),
}  # fmt: skip


@pytest.mark.parametrize("kind", NORMALIZATION_CASES)
def test_rewritten_value_is_clean_and_edit_is_drift(diff: Diff, kind: str) -> None:
    resource_type, template, same, others = NORMALIZATION_CASES[kind]
    assert diff(resource_type, template, same).changes == ()
    for other in others:
        assert diff(resource_type, template, other).changes, other


PATTERN: dict[str, Any] = {
    "source": ["aws.ec2"],
    "detail": {"state": ["stopped", {"prefix": "run"}], "$or": [{"a": [1]}, {"b": [2]}]},
}

PATTERNS: list[tuple[str, Callable[[Any], dict[str, Any]]]] = [
    ("AWS::Events::Rule", lambda pattern: {"EventPattern": pattern}),
    ("AWS::Events::Rule", lambda pattern: {"EventPattern": json.dumps(pattern)}),
    ("AWS::SNS::Subscription", lambda pattern: {"FilterPolicy": pattern}),
    (
        "AWS::Lambda::EventSourceMapping",
        lambda pattern: {"FilterCriteria": {"Filters": [{"Pattern": json.dumps(pattern)}]}},
    ),
]


@pytest.mark.parametrize(("resource_type", "build"), PATTERNS)
def test_event_patterns_ignore_only_list_order(
    diff: Diff, resource_type: str, build: Callable[[Any], dict[str, Any]]
) -> None:
    def detail(**changed: Any) -> dict[str, Any]:
        return {**PATTERN, "detail": {**PATTERN["detail"], **changed}}

    template = build(PATTERN)
    shuffled = detail(**{"state": [{"prefix": "run"}, "stopped"], "$or": [{"b": [2]}, {"a": [1]}]})
    for observed in (None, template):
        assert diff(resource_type, template, build(shuffled), observed=observed).changes == ()
        for other in (
            detail(state=["stopped"]),
            detail(state=["stopped", {"prefix": "run"}, "pending"]),
            detail(state=["stopped", {"suffix": "run"}]),
            detail(state=["STOPPED", {"prefix": "run"}]),
            detail(**{"$or": [{"a": ["1"]}, {"b": [2]}]}),
            detail(more=["x"]),
            {"source": ["aws.ec2"]},
        ):
            assert diff(resource_type, template, build(other), observed=observed).changes, other


def test_numeric_operator_list_is_ordered(diff: Diff) -> None:
    def rule(*comparison: Any) -> dict[str, Any]:
        return {"EventPattern": {"detail": {"price": [{"numeric": list(comparison)}]}}}

    assert diff("AWS::Events::Rule", rule(">", 0, "<", 5), rule("<", 0, ">", 5)).changes


def test_scalar_lists_are_unordered_with_capture(diff: Diff) -> None:
    before, after = _build_trigger("main", "release/*"), _build_trigger("release/*", "main")
    assert diff("AWS::CodePipeline::Pipeline", before, after, observed=before).changes == ()
    for other in (
        _build_trigger("release/*"),
        _build_trigger("release/*", "dev"),
        _build_trigger("main", "main"),
    ):
        assert diff("AWS::CodePipeline::Pipeline", before, other, observed=before).changes


@pytest.mark.parametrize(
    ("resource_type", "template"),
    [
        ("AWS::OpsWorks::Layer", {"CustomRecipes": {"Setup": ["base", "app"]}}),
        ("AWS::StepFunctions::StateMachine", {"Definition": {"States": {"C": {"Type": "Choice", "Choices": [
            {"Variable": "$.a", "Next": "x"}, {"Variable": "$.b", "Next": "y"}]}}}}),
        ("AWS::StepFunctions::StateMachine", {"DefinitionString": '{"Branches": [{"a": 1}, {"b": 2}]}'}),
        ("AWS::CloudFront::Distribution", {"DistributionConfig": {"OriginGroups": {"Items": [
            {"Id": "g", "Members": {"Items": [{"OriginId": "first"}, {"OriginId": "second"}]}}]}}}),
        ("AWS::Batch::JobDefinition", {"EksProperties": {"PodProperties": {"InitContainers": [
            {"Name": "fetch", "Image": "i"}, {"Name": "prepare", "Image": "i"}]}}}),
        ("AWS::CodePipeline::Pipeline", {"Stages": [{"Name": "Build"}, {"Name": "Deploy"}]}),
        ("AWS::Glue::Table", {"TableInput": {"PartitionKeys": [{"Name": "a"}, {"Name": "b"}]}}),
        ("AWS::ECS::TaskDefinition", {"ContainerDefinitions": [{"Name": "a", "EntryPoint": ["sh", "-c"]}]}),
        ("AWS::Batch::JobDefinition", {"ContainerProperties": {"Image": "i", "Command": ["sleep", "60"]}}),
        ("AWS::SES::ReceiptRule", {"Rule": {"Actions": [{"StopAction": {"Scope": "RuleSet"}},
            {"LambdaAction": {"FunctionArn": "f"}}]}}),
    ],
)  # fmt: skip
def test_execution_order_is_significant(diff: Diff, resource_type: str, template: dict[str, Any]) -> None:
    def reverse_lists(value: Any) -> Any:
        if isinstance(value, dict):
            return {key: reverse_lists(item) for key, item in value.items()}
        if isinstance(value, list):
            return [reverse_lists(item) for item in reversed(value)]
        document = isinstance(value, str) and value.startswith("{")
        return json.dumps(reverse_lists(json.loads(value))) if document else value

    for observed in (None, template):
        assert diff(resource_type, template, reverse_lists(template), observed=observed).changes


def test_document_types_and_keys_are_significant(diff: Diff) -> None:
    kind, template = "AWS::StepFunctions::StateMachine", {"DefinitionString": '{"Wait": {"Seconds": 5}}'}
    assert diff(kind, template, {"DefinitionString": '{ "Wait" : {"Seconds":5} }'}).changes == ()
    for text in (
        '{"Wait": {"Seconds": "5"}}',
        '{"Wait": {"Seconds": 5, "Next": "x"}}',
        '{"Wait": {}}',
        '{"Wait": {"Seconds": 6}}',
    ):
        assert diff(kind, template, {"DefinitionString": text}).changes


def test_warm_throughput_is_drift_only_if_it_is_lower(diff: Diff) -> None:
    before, after = ({"WarmThroughput": {"ReadUnitsPerSecond": units}} for units in (12000, 15000))
    assert diff("AWS::DynamoDB::Table", {}, after, observed=before).changes == ()
    assert diff("AWS::DynamoDB::Table", before, after, observed=before).changes == ()
    assert diff("AWS::DynamoDB::Table", after, before, observed=after).changes


@pytest.mark.parametrize("names", [[{"a": 1}, {"a": 2}], [["x"], ["y"]], [None, "x"], ["x", "x"]])
def test_elements_without_identity_are_ordered(diff: Diff, names: list[Any]) -> None:
    def build_push_triggers(*order: int) -> dict[str, Any]:
        push = [{"Name": names[number], "Tags": {"Includes": [str(number)]}} for number in order]
        return {"Triggers": [{"ProviderType": "CodeStar", "GitConfiguration": {"Push": push}}]}

    assert (
        diff("AWS::CodePipeline::Pipeline", build_push_triggers(0, 1), build_push_triggers(0, 1)).changes
        == ()
    )
    assert diff("AWS::CodePipeline::Pipeline", build_push_triggers(0, 1), build_push_triggers(1, 0)).changes
