"""What one CloudTrail record did to the value of a finding."""

import json
from typing import Any, NamedTuple

from driftwarden.cloudtrail.attribution.effects import Effect, ResourceCall, find_effect, may_write
from driftwarden.cloudtrail.attribution.queries import build_query
from driftwarden.cloudtrail.event_sources import get_event_source
from driftwarden.core.formatting.timestamps import EPOCH
from driftwarden.core.model import ABSENT, PropertyPath, ResourceState
from tests.support.scanners import make_record, scan_offline
from tests.support.tables import table

SAME = Effect.SAME_VALUE
OTHER = Effect.OTHER_VALUE
UNKNOWN = Effect.UNKNOWN_VALUE
POSSIBLE = Effect.POSSIBLE
UNRELATED = Effect.UNRELATED


class Change(NamedTuple):
    """A finding of a resource with the physical id `web`."""

    kind: str
    path: PropertyPath
    live: Any
    expected: Any = ABSENT

    def undo(self) -> Change:
        return self._replace(live=self.expected, expected=self.live)


def rate(change: Change, operation: str, parameters: dict[str, Any], **fields: Any) -> Effect:
    kind = f"AWS::{change.kind}"
    resource = ResourceState(logical_id="A", resource_type=kind, physical_id="web", properties={})
    record = {
        "eventSource": get_event_source(kind),
        "eventName": operation,
        "requestParameters": {"resource": "web", **parameters},
    }
    query = build_query(change.path, change.live, change.expected, after=None, seen_at=EPOCH)
    return find_effect(ResourceCall(record | fields, resource), change.path, query)


def allow(principal: Any, action: str = "sts:AssumeRole") -> dict[str, Any]:
    return {"Effect": "Allow", "Principal": principal, "Action": action, "Resource": "*"}


def write_policy(*statements: Any) -> str:
    return json.dumps({"Version": "2012-10-17", "Statement": statements})


def open_port(port: int) -> dict[str, Any]:
    rule = {"ipProtocol": "6", "fromPort": port, "toPort": port, "ipRanges": [{"cidrIp": "0.0.0.0/0"}]}
    return {"ipPermissions": {"items": [rule]}}


TIMEOUT = Change("SQS::Queue", ("VisibilityTimeout",), 60, 30)
RETENTION = Change("Logs::LogGroup", ("RetentionInDays",), ABSENT, 30)
LAYERS = Change("Lambda::Function", ("Layers",), ["a", "b"], ["a"])
LAYER_KEY = "arn:aws:lambda:us-east-1:444455556666:layer:agent"
LAYER = Change("Lambda::Function", ("Layers", LAYER_KEY), f"{LAYER_KEY}:2")
MANY = [f"layer-{number}" for number in range(60)]
VARIABLE = Change("Lambda::Function", ("Environment", "Variables", "MODE"), "on")
STATUS = Change("S3::Bucket", ("VersioningConfiguration", "Status"), "Suspended", "Enabled")
ACTIONS = Change("CloudWatch::Alarm", ("ActionsEnabled",), False, True)
CONFIGURE = "UpdateFunctionConfiguration"
SET = "SetQueueAttributes"


@table(
    "change, operation, parameters, effect",
    {
        "number as text": (TIMEOUT, SET, {"VisibilityTimeout": "60"}, SAME),
        "number as a float": (TIMEOUT, SET, {"VisibilityTimeout": 60.0}, SAME),
        "other number": (TIMEOUT, SET, {"VisibilityTimeout": "45"}, OTHER),
        "masked request": (TIMEOUT, SET, {"VisibilityTimeout": "***"}, UNKNOWN),
        "scalar in a list": (TIMEOUT, SET, {"VisibilityTimeout": [60]}, UNKNOWN),
        "masked value": (TIMEOUT._replace(live="***"), SET, {"VisibilityTimeout": 45}, UNKNOWN),
        "unknown value": (TIMEOUT._replace(live=None), SET, {"VisibilityTimeout": 45}, UNKNOWN),
        "other attribute": (TIMEOUT, SET, {"DelaySeconds": "5"}, UNRELATED),
        "policy beside an attribute": (TIMEOUT, SET, {"Policy": write_policy(allow("*"))}, UNRELATED),
        "no attribute": (TIMEOUT, SET, {}, UNKNOWN),
        "operation for another property": (TIMEOUT, "TagQueue", {}, UNRELATED),
        "unknown operation": (TIMEOUT, "Reset", {}, POSSIBLE),
        "dry run": (TIMEOUT, SET, {"VisibilityTimeout": 60, "dryRun": True}, UNRELATED),
        "removal": (RETENTION, "DeleteRetentionPolicy", {}, UNKNOWN),
        "expected value before a removal": (RETENTION, "PutRetentionPolicy", {"retentionInDays": 30}, OTHER),
        "layer among others": (LAYER, CONFIGURE, {"layers": ["a", LAYER.live]}, UNKNOWN),
        "earlier version of a layer": (LAYER, CONFIGURE, {"layers": [f"{LAYER_KEY}:1"]}, OTHER),
        "list without the layer": (LAYER, CONFIGURE, {"layers": ["a"]}, OTHER),
        "removed layer": (LAYER.undo(), CONFIGURE, {"layers": ["a"]}, UNKNOWN),
        "removed last layer": (LAYER.undo(), CONFIGURE, {"layers": []}, UNKNOWN),
        "layer before its removal": (LAYER.undo(), CONFIGURE, {"layers": [LAYER.live]}, OTHER),
        "setting beside a layer": (LAYER, CONFIGURE, {"timeout": 3}, UNRELATED),
        "longer list": (LAYERS, CONFIGURE, {"layers": ["b", "a"]}, UNKNOWN),
        "list with more": (LAYERS, CONFIGURE, {"layers": ["a", "b", "c"]}, UNKNOWN),
        "only the added part": (LAYERS, CONFIGURE, {"layers": ["b"]}, UNKNOWN),
        "list before the addition": (LAYERS, CONFIGURE, {"layers": ["a"]}, OTHER),
        "list with another element": (LAYERS, CONFIGURE, {"layers": ["b", "c"]}, OTHER),
        "list that CloudTrail empties": (LAYERS, CONFIGURE, {"layers": {}}, UNKNOWN),
        "shorter list": (LAYERS.undo(), CONFIGURE, {"layers": ["a"]}, UNKNOWN),
        "list before the removal": (LAYERS.undo(), CONFIGURE, {"layers": ["a", "b"]}, OTHER),
        "scalar for a list": (LAYERS, CONFIGURE, {"layers": "b"}, UNKNOWN),
        "large list": (LAYERS._replace(live=MANY), CONFIGURE, {"layers": ["c"]}, UNKNOWN),
        "replaced part of a list": (LAYERS._replace(live=["b"]), CONFIGURE, {"layers": ["a", "b"]}, UNKNOWN),
        "hidden variables": (VARIABLE, CONFIGURE, {"environment": {}}, UNKNOWN),
        "variable that is named like its value": (
            VARIABLE._replace(live="mode"),
            CONFIGURE,
            {"environment": {}},
            UNKNOWN,
        ),
        "nested field": (
            STATUS,
            "PutBucketVersioning",
            {"VersioningConfiguration": {"status": "Suspended"}},
            SAME,
        ),
        "other nested field": (
            STATUS,
            "PutBucketVersioning",
            {"VersioningConfiguration": {"Mfa": "x"}},
            POSSIBLE,
        ),
        "nested field that is omitted": (
            STATUS._replace(live=ABSENT),
            "PutBucketVersioning",
            {"VersioningConfiguration": {"Mfa": "x"}},
            UNKNOWN,
        ),
        "text for a map": (STATUS, "PutBucketVersioning", {"VersioningConfiguration": "x"}, UNKNOWN),
        "named attribute": (
            Change("SNS::Topic", ("DisplayName",), "a"),
            "SetTopicAttributes",
            {"attributeName": "DisplayName"},
            UNKNOWN,
        ),
        "other value of a named attribute": (
            Change("SNS::Topic", ("DisplayName",), "a"),
            "SetTopicAttributes",
            {"attributeName": "DisplayName", "attributeValue": "b"},
            OTHER,
        ),
        "switched off": (ACTIONS, "DisableAlarmActions", {}, SAME),
        "switched on": (ACTIONS, "EnableAlarmActions", {}, OTHER),
        "stopped trail": (Change("CloudTrail::Trail", ("IsLogging",), False, True), "StopLogging", {}, SAME),
        "enabled key": (Change("KMS::Key", ("Enabled",), False, True), "EnableKey", {}, OTHER),
        "upload without a response": (
            Change("Lambda::Function", ("CodeSha256",), "a"),
            "UpdateFunctionCode",
            {},
            UNKNOWN,
        ),
        "end of a text": (
            Change("IAM::Role", ("Description",), "a/b"),
            "UpdateRole",
            {"description": "b"},
            OTHER,
        ),
        "removal of another property": (
            RETENTION._replace(path=("KmsKeyId",)),
            "DeleteRetentionPolicy",
            {},
            UNRELATED,
        ),
        "pair in a list": (
            Change("ElasticLoadBalancingV2::TargetGroup", ("Attributes", "stickiness"), "on"),
            "ModifyTargetGroupAttributes",
            {"attributes": [{"key": "stickiness", "value": "on"}]},
            SAME,
        ),
        "other named attribute": (
            Change("SNS::Topic", ("DisplayName",), "a"),
            "SetTopicAttributes",
            {"attributeName": "KmsMasterKeyId"},
            UNRELATED,
        ),
        "operation that resets what it omits": (
            Change("CloudWatch::Alarm", ("AlarmDescription",), ABSENT, "a"),
            "PutMetricAlarm",
            {"threshold": 1},
            UNKNOWN,
        ),
    },
)
def test_property(change: Change, operation: str, parameters: dict[str, Any], effect: Effect) -> None:
    assert rate(change, operation, parameters) is effect


TAG = Change("IAM::Role", ("Tags", "Team"), "red")
GROUP_TAG = TAG._replace(kind="EC2::SecurityGroup")
ATTACHED = Change(
    "IAM::Role", ("ManagedPolicyArns", "arn:aws:iam::aws:policy/A"), "arn:aws:iam::aws:policy/A"
)
PORT = Change(
    "EC2::SecurityGroup",
    ("SecurityGroupIngress", "tcp:22:0.0.0.0/0"),
    {"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22, "CidrIp": "0.0.0.0/0", "Description": "ticket 7"},
)
INLINE = Change(
    "IAM::Role",
    ("Policies", "fix"),
    {"PolicyName": "fix", "PolicyDocument": {"Statement": [allow("*", "*")]}},
)
MAPPING = Change("Lambda::Function", ("EventSourceMappings", "c9f0"), {"UUID": "c9f0", "BatchSize": 1})
OPEN = "AuthorizeSecurityGroupIngress"


@table(
    "change, operation, parameters, effect",
    {
        "tag": (TAG, "TagRole", {"tags": [{"key": "Team", "value": "red"}]}, SAME),
        "other value of a tag": (TAG, "TagRole", {"tags": [{"key": "Team", "value": "blue"}]}, OTHER),
        "other tag": (TAG, "TagRole", {"tags": [{"key": "Cost", "value": "red"}]}, UNRELATED),
        "tags without values": (TAG, "TagRole", {"tags": [{"key": "Cost"}, {"value": "red"}]}, UNRELATED),
        "hidden tags": (TAG, "TagRole", {"tags": "HIDDEN_DUE_TO_SECURITY_REASONS"}, UNKNOWN),
        "tag in another shape": (
            GROUP_TAG,
            "CreateTags",
            {"tagSet": [{"key": "Team", "value": "red"}]},
            SAME,
        ),
        "other value in that shape": (
            GROUP_TAG,
            "CreateTags",
            {"tagSet": [{"key": "Team", "value": "x"}]},
            OTHER,
        ),
        "earlier removal of a tag": (TAG, "UntagRole", {"tagKeys": ["Team"]}, OTHER),
        "removal of a tag": (TAG.undo(), "UntagRole", {"tagKeys": ["Team"]}, SAME),
        "removal of another tag": (TAG.undo(), "UntagRole", {"tagKeys": ["Cost"]}, UNRELATED),
        "attachment": (ATTACHED, "AttachRolePolicy", {"policyArn": ATTACHED.live}, SAME),
        "other attachment": (ATTACHED, "AttachRolePolicy", {"policyArn": ATTACHED.live + "B"}, UNRELATED),
        "attachment before its removal": (
            ATTACHED.undo(),
            "AttachRolePolicy",
            {"policyArn": ATTACHED.live},
            OTHER,
        ),
        "rule": (PORT, OPEN, open_port(22), SAME),
        "rule for another port": (PORT, OPEN, open_port(443), UNRELATED),
        "removal of a rule": (PORT.undo(), "RevokeSecurityGroupIngress", open_port(22), SAME),
        "edit of a separate rule": (
            Change("EC2::SecurityGroupEgress", ("Rule",), {"CidrIp": "0.0.0.0/0"}, {"CidrIp": "10.0.0.0/8"}),
            "ModifySecurityGroupRules",
            {"SecurityGroupRule": {"CidrIpv4": "0.0.0.0/0"}},
            UNKNOWN,
        ),
        "removal of a rule by id": (PORT.undo(), "RevokeSecurityGroupIngress", {"ids": ["sgr-1"]}, POSSIBLE),
        "inline policy": (
            INLINE,
            "PutRolePolicy",
            {"policyName": "fix", "policyDocument": write_policy(allow("*", "*"))},
            UNKNOWN,
        ),
        "other content of an inline policy": (
            INLINE,
            "PutRolePolicy",
            {"policyName": "fix", "policyDocument": write_policy(allow("*", "s3:GetObject"))},
            OTHER,
        ),
        "other inline policy": (INLINE, "PutRolePolicy", {"policyName": "fix-2"}, UNRELATED),
        "other child": (MAPPING, "CreateEventSourceMapping", {}, UNRELATED),
        "key that no request has": (
            MAPPING._replace(path=("EventSourceMappings", "1a2b")),
            "CreateEventSourceMapping",
            {},
            UNKNOWN,
        ),
    },
)
def test_element(change: Change, operation: str, parameters: dict[str, Any], effect: Effect) -> None:
    assert rate(change, operation, parameters) is effect


SSH = {"ipProtocol": "tcp", "fromPort": 22, "toPort": 22}
WORLD = {"ipRanges": {"items": [{"cidrIp": "0.0.0.0/0"}]}, "groups": {}}
OFFICE = {"ipRanges": {"items": [{"cidrIp": "10.0.0.0/8", "description": "0.0.0.0/0"}]}}


@table(
    "operation, rules, effect",
    {
        "among others": (OPEN, [SSH | OFFICE, SSH | WORLD], SAME),
        "other protocol": (OPEN, [SSH | WORLD | {"ipProtocol": "udp"}], UNRELATED),
        "wider ports": (OPEN, [SSH | WORLD | {"toPort": 80}], UNRELATED),
        "other source": (OPEN, [SSH | OFFICE], UNRELATED),
        "parts of two rules": (OPEN, [SSH | OFFICE, {"ipProtocol": "-1"} | WORLD], UNRELATED),
        "other direction": ("AuthorizeSecurityGroupEgress", [SSH | WORLD], UNRELATED),
        "new description": ("UpdateSecurityGroupRuleDescriptionsIngress", [SSH | WORLD], UNKNOWN),
        "similar removal": ("RevokeSecurityGroupIngress", [SSH | WORLD | {"toPort": 80}], UNRELATED),
        "unknown shape": (OPEN, [{"port": 22, "from": "0.0.0.0/0"}], UNKNOWN),
    },
)
def test_request_must_add_exactly_the_rule(operation: str, rules: list[Any], effect: Effect) -> None:
    assert rate(PORT, operation, {"ipPermissions": {"items": rules}}) is effect


@table(
    "name, peer, logged",
    {
        "IPv6": ("CidrIpv6", "::/0", {"ipv6Ranges": {"items": [{"cidrIpv6": "::/0"}]}}),
        "group": ("DestinationSecurityGroupId", "sg-1", {"groups": {"items": [{"groupId": "sg-1"}]}}),
        "list": ("DestinationPrefixListId", "pl-1", {"prefixListIds": {"items": [{"prefixListId": "pl-1"}]}}),
    },
)
def test_added_rule_is_recognized_with_any_peer(name: str, peer: str, logged: dict[str, Any]) -> None:
    change = Change(PORT.kind, ("SecurityGroupEgress", f"all:{peer}"), {"IpProtocol": "-1", name: peer})
    request = {"ipPermissions": {"items": [{"ipProtocol": "-1", **logged}]}}
    assert rate(change, "AuthorizeSecurityGroupEgress", request) is SAME


def test_rule_can_be_at_the_top_of_a_request() -> None:
    assert rate(PORT, OPEN, SSH | {"cidrIp": "0.0.0.0/0", "ipPermissions": {}}) is SAME


def test_adding_a_rule_does_not_show_who_edited_its_description() -> None:
    change = PORT._replace(expected=PORT.live | {"Description": "old"})
    assert rate(change, OPEN, open_port(22)) is UNKNOWN


@table(
    "change, operation, response, effect",
    {
        "new child": (MAPPING, "CreateEventSourceMapping20150331", {"uUID": "c9f0"}, SAME),
        "what others wrote": (
            TAG._replace(kind="Lambda::Function"),
            "TagResource",
            {"Team": "red"},
            UNRELATED,
        ),
    },
)
def test_response_names_only_a_new_child(
    change: Change, operation: str, response: Any, effect: Effect
) -> None:
    assert rate(change, operation, {}, responseElements=response) is effect


LAMBDA = allow({"Service": "lambda.amazonaws.com"})
ANYONE = allow({"AWS": "*"})
PARTNER = allow({"AWS": "arn:aws:iam::444455556666:root"})
GUARDED = LAMBDA | {"Condition": {"Bool": {"aws:SecureTransport": "true"}}}


@table(
    "declared, live, written, effect",
    {
        "replaced": ([LAMBDA], [ANYONE], [ANYONE], UNKNOWN),
        "saved before it was replaced": ([LAMBDA], [ANYONE], [LAMBDA], OTHER),
        "extended": ([LAMBDA], [LAMBDA, ANYONE], [LAMBDA, allow("*")], UNKNOWN),
        "saved before it was extended": ([LAMBDA], [LAMBDA, ANYONE], [LAMBDA], OTHER),
        "extended twice": ([LAMBDA], [LAMBDA, PARTNER, ANYONE], [LAMBDA, PARTNER], OTHER),
        "account by its id": ([LAMBDA], [PARTNER], [allow({"AWS": "444455556666"})], UNKNOWN),
        "condition removed": ([GUARDED], [LAMBDA], [LAMBDA], UNKNOWN),
        "saved before its condition was removed": ([GUARDED], [LAMBDA], [GUARDED], OTHER),
        "no document": ([LAMBDA], [ANYONE], None, UNKNOWN),
    },
)
def test_policy(declared: Any, live: Any, written: Any, effect: Effect) -> None:
    def build_role(statements: Any) -> dict[str, Any]:
        return {"AssumeRolePolicyDocument": json.loads(write_policy(*statements))}

    (report,) = scan_offline((make_record("AWS::IAM::Role", build_role(declared)), build_role(live)))
    parameters = {"policyDocument": write_policy(*written)} if written else {}
    changes = [Change("IAM::Role", item.path, item.live, item.expected) for item in report.findings]
    assert {rate(change, "UpdateAssumeRolePolicy", parameters) for change in changes} == {effect}


QUEUE_POLICY = Change("SQS::Queue", ("QueuePolicy",), {"Statement": [ANYONE]})
CONDITION = Change(
    "IAM::Role", ("AssumeRolePolicyDocument", "Statement", "A", "Condition"), ABSENT, {"Bool": "true"}
)


@table(
    "change, operation, parameters, effect",
    {
        "beside an attribute": (
            QUEUE_POLICY,
            SET,
            {"Policy": write_policy(ANYONE), "DelaySeconds": 1},
            UNKNOWN,
        ),
        "other policy": (QUEUE_POLICY, SET, {"Policy": write_policy(PARTNER)}, OTHER),
        "removed policy": (QUEUE_POLICY.undo(), SET, {"Policy": write_policy(ANYONE)}, OTHER),
        "other Sid": (
            QUEUE_POLICY._replace(live={"Statement": [ANYONE | {"Sid": "1"}]}),
            SET,
            {"Policy": write_policy(ANYONE)},
            UNKNOWN,
        ),
        "only an attribute": (QUEUE_POLICY, SET, {"DelaySeconds": 1}, UNRELATED),
        "condition of another statement": (
            CONDITION,
            "UpdateAssumeRolePolicy",
            {"policyDocument": write_policy(LAMBDA, GUARDED)},
            UNKNOWN,
        ),
    },
)
def test_part_of_a_policy(change: Change, operation: str, parameters: dict[str, Any], effect: Effect) -> None:
    assert rate(change, operation, parameters) is effect


@table(
    "kind, operation, effect",
    {
        "role": ("IAM::Role", "DeleteRole", UNKNOWN),
        "policy of the role": ("IAM::Role", "DeleteRolePolicy", UNRELATED),
        "function": ("Lambda::Function", "DeleteFunction20150331", UNKNOWN),
        "version of the function": ("Lambda::Function", "PublishVersion", UNRELATED),
        "several alarms": ("CloudWatch::Alarm", "DeleteAlarms", UNKNOWN),
        "key": ("KMS::Key", "ScheduleKeyDeletion", UNKNOWN),
        "subscription": ("SNS::Subscription", "Unsubscribe", POSSIBLE),
        "record": ("Route53::RecordSet", "ChangeResourceRecordSets", POSSIBLE),
        "policy of a queue": ("SQS::QueuePolicy", SET, POSSIBLE),
    },
)
def test_deletion(kind: str, operation: str, effect: Effect) -> None:
    assert rate(Change(kind, (), ABSENT), operation, {}) is effect
    assert may_write(operation, f"AWS::{kind}", ()) is (effect is not UNRELATED)


REVOKE = "RevokeSecurityGroupIngress"


@table(
    "operation, parameters, effect",
    {
        "its peer": (REVOKE, open_port(22), SAME),
        "its id": (REVOKE, {"securityGroupRuleIds": {"items": [{"securityGroupRuleId": "sgr-01"}]}}, SAME),
        "another peer": (REVOKE, json.loads(json.dumps(open_port(22)).replace("0.0/0", "0.0/8")), POSSIBLE),
        "other direction": ("RevokeSecurityGroupEgress", open_port(22), POSSIBLE),
        "addition": (OPEN, open_port(22), UNRELATED),
    },
)
def test_deletion_of_a_separate_rule(operation: str, parameters: dict[str, Any], effect: Effect) -> None:
    rule = {"GroupId": "sg-01", "IpProtocol": "tcp", "FromPort": 22, "ToPort": 22, "CidrIp": "0.0.0.0/0"}
    resource = ResourceState(
        logical_id="Ssh",
        resource_type="AWS::EC2::SecurityGroupIngress",
        physical_id="sg-01|6|22|22",
        source_id="sgr-01",
        properties=rule,
    )
    request = {"groupId": "sg-01", **parameters}
    record = {"eventSource": "ec2.amazonaws.com", "eventName": operation, "requestParameters": request}
    query = build_query((), ABSENT, ABSENT, after=None, seen_at=EPOCH)
    assert find_effect(ResourceCall(record, resource), (), query) is effect


OMITTED = {"requestParameters": {"omitted": True}}


@table(
    "fields, effect",
    {
        "omitted": (OMITTED, Effect.UNKNOWN_RESOURCE),
        "missing": ({"requestParameters": None}, Effect.UNKNOWN_RESOURCE),
        "named by the response": (OMITTED | {"responseElements": {"name": "web"}}, Effect.UNREADABLE),
        "of another service": (OMITTED | {"eventSource": "sns.amazonaws.com"}, UNRELATED),
        "through Cloud Control": ({"eventSource": "cloudcontrolapi.amazonaws.com"}, Effect.UNREADABLE),
    },
)
def test_unreadable_request(fields: dict[str, Any], effect: Effect) -> None:
    assert rate(TIMEOUT, SET, {}, **fields) is effect


@table("live", {"masked": "***", "many scalars": MANY})
def test_query_does_not_describe(live: Any) -> None:
    query = build_query(("Layers",), live, ["***"], after=None, seen_at=EPOCH)
    assert (query.scalar_hashes, query.added, query.removed) == ((), (), ())


def test_write_of_an_empty_value_can_be_a_removal() -> None:
    removal = Change("Lambda::Function", ("Description",), ABSENT, "orders")
    assert rate(removal, "UpdateFunctionConfiguration20150331v2", {"description": ""}) is UNKNOWN


@table(
    "descriptions, effect",
    {
        "second of two": (["from Lb", "debug"], UNKNOWN),
        "neither": (["a", "b"], OTHER),
        "one": (["debug"], SAME),
    },
)
def test_request_for_several_rules_can_have_set_any_of_its_values(
    descriptions: list[str], effect: Effect
) -> None:
    change = Change("EC2::SecurityGroupIngress", ("Description",), "debug", "from Bastion")
    rules = [{"securityGroupRule": {"description": text}} for text in descriptions]
    assert rate(change, "ModifySecurityGroupRules", {"securityGroupRules": {"items": rules}}) is effect


def test_table_and_index_capacity_in_one_request_have_its_author() -> None:
    updates = [{"update": {"indexName": "byEmail", "provisionedThroughput": {"readCapacityUnits": 50}}}]
    own = {"provisionedThroughput": {"readCapacityUnits": 200}}
    both = {"globalSecondaryIndexUpdates": updates, **own}
    index = Change("DynamoDB::Table", ("GlobalSecondaryIndexes",), [{"IndexName": "byEmail"}], [])
    capacity = Change("DynamoDB::Table", ("ProvisionedThroughput", "ReadCapacityUnits"), 200, 5)
    assert rate(capacity, "UpdateTable", both) is SAME
    assert rate(index, "UpdateTable", both) is UNKNOWN
    assert rate(index, "UpdateTable", own) is UNRELATED


@table(
    "api, created, effect",
    {
        "this one": ("api1", "d2", SAME),
        "another": ("api1", "d3", OTHER),
        "other API": ("api2", "d3", UNRELATED),
    },
)
def test_deployment_is_a_write_to_the_stage_that_it_names(api: str, created: str, effect: Effect) -> None:
    stage = make_record("ApiGateway::Stage", {"RestApiId": "api1"}, physical_id="prod")
    record = {
        "eventSource": "apigateway.amazonaws.com",
        "eventName": "CreateDeployment",
        "requestParameters": {"restApiId": api, "createDeploymentInput": {"stageName": "prod"}},
        "responseElements": {"id": created},
    }
    query = build_query(("DeploymentId",), "d2", "d1", after=None, seen_at=EPOCH)
    assert find_effect(ResourceCall(record, stage), ("DeploymentId",), query) is effect


@table(
    "key, effect",
    {
        "the setting": ("~1orders/GET/metrics/enabled", UNKNOWN),
        "its method": ("~1orders/GET", UNKNOWN),
        "another method": ("~1orders/PUT", UNRELATED),
    },
)
def test_patch_of_a_stage_writes_the_method_settings_in_its_path(key: str, effect: Effect) -> None:
    change = Change("ApiGateway::Stage", ("MethodOverrides", key), {"path": key, "metricsEnabled": True})
    patch = {"op": "replace", "path": "/~1orders/GET/metrics/enabled", "value": "true"}
    assert rate(change, "UpdateStage", {"updateStageInput": {"patchOperations": [patch]}}) is effect


def test_deleting_block_public_access_turns_off_its_settings_and_changes_nothing_else() -> None:
    setting = Change("S3::Bucket", ("PublicAccessBlockConfiguration", "BlockPublicAcls"), False, True)
    request = {"bucketName": "web", "publicAccessBlock": ""}
    changes = (setting, setting.undo(), STATUS)
    effects = [rate(change, "DeleteBucketPublicAccessBlock", request) for change in changes]
    assert effects == [SAME, OTHER, UNRELATED]


def modify_rules(*rules: dict[str, Any]) -> dict[str, Any]:
    """Return the logged request of the console's edit. CloudTrail has a list only for several rules."""
    items = [{"SecurityGroupRuleId": "sgr-01", "tag": 1, "SecurityGroupRule": rule} for rule in rules]
    logged = items if items[1:] else items[0]
    return {"ModifySecurityGroupRulesRequest": {"GroupId": "web", "SecurityGroupRule": logged}}


SSH_PORTS = {"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22}
OPEN_SSH = SSH_PORTS | {"CidrIpv4": "0.0.0.0/0"}


@table(
    "logged, peer",
    {
        "IPv4": ("CidrIpv4", {"CidrIp": "0.0.0.0/0"}),
        "IPv6": ("CidrIpv6", {"CidrIpv6": "::/0"}),
        "group": ("ReferencedGroupId", {"DestinationSecurityGroupId": "sg-02"}),
        "prefix list": ("PrefixListId", {"DestinationPrefixListId": "pl-03"}),
    },
)
def test_rule_that_was_edited_in_place_has_its_author(logged: str, peer: dict[str, str]) -> None:
    (source,) = peer.values()
    change = Change("EC2::SecurityGroup", ("SecurityGroupEgress", f"tcp:22:{source}"), SSH_PORTS | peer)
    assert rate(change, "ModifySecurityGroupRules", modify_rules(SSH_PORTS | {logged: source})) is SAME


@table(
    "change, rules, effect",
    {
        "among others": (PORT, [OPEN_SSH | {"ToPort": 23}, OPEN_SSH], SAME),
        "another port": (PORT, [OPEN_SSH | {"FromPort": 80, "ToPort": 80}], UNRELATED),
        "another source": (PORT, [SSH_PORTS | {"CidrIpv4": "10.0.0.0/8"}], UNRELATED),
        "replaced rule is not shown": (PORT.undo(), [SSH_PORTS | {"CidrIpv4": "10.0.0.0/8"}], POSSIBLE),
        "tag": (Change("EC2::SecurityGroup", ("Tags", "a"), {"Key": "a"}), [OPEN_SSH], UNRELATED),
    },
)
def test_edit_in_place_explains_only_the_rules_that_it_shows(
    change: Change, rules: list[dict[str, Any]], effect: Effect
) -> None:
    assert rate(change, "ModifySecurityGroupRules", modify_rules(*rules)) is effect


def test_new_description_does_not_show_who_added_a_rule() -> None:
    assert rate(PORT, "UpdateSecurityGroupRuleDescriptionsIngress", open_port(22)) is UNKNOWN


@table(
    "fields, effect",
    {
        "same rule": ({}, UNKNOWN),
        "empty filter": ({"Filter": ""}, UNKNOWN),
        "other expiry": ({"Expiration": {"Days": 30}}, OTHER),
    },
)
def test_xml_syntax_is_no_part_of_a_lifecycle_rule(fields: dict[str, Any], effect: Effect) -> None:
    live = {
        "TransitionDefaultMinimumObjectSize": "all_storage_classes_128K",
        "Rules": [{"Id": "purge", "Status": "Enabled", "ExpirationInDays": 1}],
    }
    rule = {"ID": "purge", "Status": "Enabled", "Expiration": {"Days": 1}} | fields
    logged = {"LifecycleConfiguration": {"Rule": rule, "xmlns": "http://s3.amazonaws.com/doc/2006-03-01/"}}
    change = Change("S3::Bucket", ("LifecycleConfiguration",), live)
    assert rate(change, "PutBucketLifecycle", logged) is effect
