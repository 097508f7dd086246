"""Response fields that no template describes are compared with the snapshot, for both sources."""

import json
from collections.abc import Iterator
from dataclasses import replace
from datetime import UTC, datetime, timedelta, timezone
from typing import Any

import pytest

from driftwarden.core.answer import NO, Answer
from driftwarden.core.errors import ReadError
from driftwarden.core.model import UNKNOWN, OtherStacks, ResourceState
from driftwarden.resources import registry
from driftwarden.resources.cloud_control import find_creation_marker
from tests.support.scan.captures import SOURCES, WatchedResource
from tests.support.scanners import make_record

both_sources = pytest.mark.parametrize("source", SOURCES)

ACCOUNT = "111122223333"
ACL = f"arn:aws:wafv2:us-east-1:{ACCOUNT}:regional/webacl/shop/1"
API = f"arn:aws:appsync:us-east-1:{ACCOUNT}:apis/it"
ROTATOR = f"arn:aws:lambda:us-east-1:{ACCOUNT}:function:rotate"
ROTATION = {"RotationEnabled": True, "RotationLambdaARN": ROTATOR}
CREATED = datetime(2025, 1, 1, tzinfo=UTC)
MARKER = "CreationMarker"
SECRET = "Zq7c41be09d3f5a8x2Lm6Tt0"


def watch(source: str, kind: str, main: Any, declared: Any = None, **responses: Any) -> WatchedResource:
    resource = WatchedResource(source, make_record(kind, declared or {}), declared or {})
    resource.responses = {"main": main, **responses}
    assert resource.scan() == []
    return resource


def scan(resource: WatchedResource, main: Any, **responses: Any) -> list[str]:
    resource.responses = {"main": main, **responses}
    return resource.scan()


def rate(resource: WatchedResource, main: Any) -> list[tuple[str, str]]:
    resource.responses = {"main": main}
    findings = resource.rate(resource.live)
    assert not any(finding.revertible for finding in findings)
    return [(str(finding.path[0]), finding.severity.level.value) for finding in findings]


def sibling(kind: str, **properties: Any) -> ResourceState:
    return make_record(kind, properties, logical_id="Other", physical_id="other")


def suspended(*names: str) -> dict[str, Any]:
    return {"SuspendedProcesses": [{"ProcessName": name} for name in names]}


def associated(*subnets: str) -> dict[str, Any]:
    return {"Associations": [{"SubnetId": subnet} for subnet in subnets]}


def replicated(*regions: str) -> dict[str, Any]:
    return {"Replicas": [{"RegionName": region} for region in regions]}


class OtherStack(OtherStacks):
    def __init__(self, *records: ResourceState, unread: Answer = NO) -> None:
        self._records = records
        self._unread = unread

    def find_by_type(self, *type_names: str) -> Iterator[Any]:
        return (record for record in self._records if record.resource_type in type_names)

    def check_unread(self, *type_names: str) -> Answer:
        return self._unread


def declare(resource: Any, place: str, *records: ResourceState) -> None:
    if place == "this stack":
        resource.siblings = records
    else:
        resource.other_stacks = OtherStack(*records)


both_places = pytest.mark.parametrize("place", ["this stack", "another stack"])

EDITS = [
    ("ApiGateway::Stage", {"webAclArn": ACL}, {}, "WebAclArn", "high"),
    (
        "ApiGateway::Stage",
        {},
        {"methodSettings": {"*/*": {"requireAuthorizationForCacheControl": False}}},
        "UnauthorizedCacheControl",
        "high",
    ),
    ("AppSync::GraphQLApi", {"wafWebAclArn": ACL}, {"wafWebAclArn": f"{ACL}2"}, "WebAclArn", "high"),
    ("AutoScaling::AutoScalingGroup", {}, suspended("Launch"), "SuspendedProcesses", "high"),
    (
        "BedrockAgentCore::Runtime",
        {"metadataConfiguration": {"requireMMDSV2": True}},
        {"metadataConfiguration": {"requireMMDSV2": False}},
        "RequireMMDSV2",
        "high",
    ),
    ("Cognito::UserPool", {}, {"Domain": "login"}, "Domain", "high"),
    ("DynamoDB::Table", {}, replicated("us-east-1", "sa-east-1"), "Replicas", "high"),
    ("DynamoDB::Table", {"TableId": "a"}, {"TableId": "b"}, MARKER, "high"),
    ("EC2::RouteTable", {}, associated("subnet-1"), "Associations", "high"),
    ("EC2::RouteTable", {}, {"Associations": [{"Main": True}]}, "Associations", "high"),
    ("EC2::VPC", {"DhcpOptionsId": "dopt-1"}, {"DhcpOptionsId": "dopt-2"}, "DhcpOptionsId", "high"),
    ("Glue::Job", {"CreatedOn": CREATED}, {"CreatedOn": CREATED + timedelta(days=1)}, MARKER, "medium"),
    ("Glue::Trigger", {"State": "ACTIVATED"}, {"State": "DEACTIVATED"}, "State", "medium"),
    ("Logs::LogGroup", {"creationTime": 1735689600000}, {"creationTime": 1735689600500}, MARKER, "high"),
    (
        "RDS::DBCluster",
        {"ActivityStreamStatus": "started"},
        {"ActivityStreamStatus": "stopped"},
        "ActivityStream",
        "high",
    ),
    ("RDS::DBInstance", {}, {"ReadReplicaDBInstanceIdentifiers": ["copy"]}, "ReadReplicas", "high"),
    ("SQS::Queue", {"CreatedTimestamp": "1735689600"}, {"CreatedTimestamp": "1735689601"}, MARKER, "high"),
    ("SecretsManager::Secret", ROTATION, ROTATION | {"RotationEnabled": False}, "Rotation", "high"),
    ("SecretsManager::Secret", {}, ROTATION, "Rotation", "high"),
]


@pytest.mark.slow
@both_sources
@pytest.mark.parametrize(("kind", "before", "after", "name", "level"), EDITS)
def test_edit_is_one_finding_until_it_is_undone(
    source: str, kind: str, before: Any, after: Any, name: str, level: str
) -> None:
    resource = watch(source, kind, before)
    assert rate(resource, after) == [(name, level)]
    resource.deploy({"Description": "new"}, {"Description": "new"})
    assert resource.scan() == resource.scan() == [name]
    assert scan(resource, before) == []


@both_sources
def test_edit_just_before_an_unrelated_deploy_is_found(source: str) -> None:
    table = watch(source, "DynamoDB::Table", {"TableId": "a"})
    table.deploy({"BillingMode": "PAY_PER_REQUEST"}, {"BillingMode": "PAY_PER_REQUEST"})
    assert scan(table, {"TableId": "b"}) == [MARKER]


@both_sources
def test_deploy_that_replaces_a_resource_under_its_name_is_quiet(source: str) -> None:
    table = watch(source, "DynamoDB::Table", {"TableId": "a"})
    keys = {"KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}]}
    table.deploy(keys, keys)
    assert scan(table, {"TableId": "b"}) == table.scan() == []
    assert scan(table, {"TableId": "c"}) == [MARKER]


@both_sources
def test_deploy_explains_a_field_that_derives_from_its_change(source: str) -> None:
    trigger = watch(source, "Glue::Trigger", {"State": "CREATED"})
    trigger.deploy({"StartOnCreation": True}, {"StartOnCreation": True})
    assert scan(trigger, {"State": "ACTIVATED"}) == trigger.scan() == []


def test_creation_time_in_another_time_zone_is_the_same() -> None:
    job = watch("cdkd", "Glue::Job", {"CreatedOn": CREATED})
    assert scan(job, {"CreatedOn": CREATED.astimezone(timezone(timedelta(hours=9)))}) == []


def test_another_reader_starts_with_its_own_marker() -> None:
    database = watch("cdkd", "Neptune::DBCluster", {"DbClusterResourceId": "a", "StorageType": "iopt1"})
    database.record = replace(database.record, provisioned_by="cc-api")
    assert scan(database, {}, model={"ClusterResourceId": "a"}) == []
    assert scan(database, {}, model={"ClusterResourceId": "b"}) == [MARKER]


@pytest.mark.parametrize(
    ("kind", "path"),
    [
        ("KinesisVideo::Stream", ""),
        ("IAM::Role", "model.RoleId"),
        ("S3Vectors::Index", "model.CreationTime"),
        ("Amplify::Nothing", ""),
        ("EC2::TransitGatewayRouteTable", ""),
    ],
)
def test_cloud_control_marker_comes_from_the_schema(kind: str, path: str) -> None:
    assert find_creation_marker(f"AWS::{kind}") == path


def test_safe_value_becomes_the_expected_one() -> None:
    bucket = watch("cloudformation", "S3::Bucket", {}, versioning={})
    assert scan(bucket, {}, versioning={"MFADelete": "Enabled"}) == []
    assert scan(bucket, {}, versioning={"MFADelete": "Disabled"}) == ["MFADelete"]


@pytest.mark.parametrize("kind", ["EC2::Subnet", "EC2::VPC"])
def test_only_a_mode_that_blocks_less_is_a_finding(kind: str) -> None:
    def block(mode: str) -> dict[str, Any]:
        return {"BlockPublicAccessStates": {"InternetGatewayBlockMode": mode}}

    network = watch("cloudformation", kind, block("off"))
    assert scan(network, block("block-ingress")) == []
    assert rate(network, block("off")) == [("BlockPublicAccess", "high")]
    assert scan(network, block("block-bidirectional")) == []
    assert rate(network, block("block-ingress")) == [("BlockPublicAccess", "high")]


@both_sources
def test_address_without_a_declared_instance_is_watched(source: str) -> None:
    attached = {"InstanceId": "i-1", "NetworkInterfaceId": "eni-1"}
    address = watch(source, "EC2::EIP", attached)
    moved = {"InstanceId": "i-2", "NetworkInterfaceId": "eni-2"}
    assert rate(address, moved) == [("NetworkInterfaceId", "high")]
    assert scan(address, attached) == []
    assert scan(address, {}) == ["NetworkInterfaceId"]


def test_address_with_a_declared_instance_is_not_reported_twice() -> None:
    declared = {"InstanceId": "i-1"}
    address = watch("cloudformation", "EC2::EIP", declared | {"NetworkInterfaceId": "eni-1"}, declared)
    address.live = {"InstanceId": "i-2"}
    assert scan(address, {"InstanceId": "i-2", "NetworkInterfaceId": "eni-2"}) == ["InstanceId"]


def test_address_leaves_quietly_with_the_resource_that_uses_it() -> None:
    address = watch("cloudformation", "EC2::EIP", {})
    address.siblings = [sibling("EC2::NatGateway", AllocationId="it")]
    assert scan(address, {"NetworkInterfaceId": "eni-1"}) == []
    address.siblings = []
    assert scan(address, {}) == []


def test_denied_call_keeps_the_expected_value() -> None:
    bucket = watch("cloudformation", "S3::Bucket", {}, versioning={"MFADelete": "Enabled"})
    assert scan(bucket, {}, versioning=ReadError("denied", action="s3:GetBucketVersioning")) == []
    assert scan(bucket, {}, versioning={}) == ["MFADelete"]


def test_field_that_botocore_lacks_is_not_taken_as_removed(monkeypatch: pytest.MonkeyPatch) -> None:
    api = watch("cloudformation", "AppSync::GraphQLApi", {"wafWebAclArn": ACL})
    monkeypatch.setattr("driftwarden.scan.resource.watched.is_unmodeled_path", lambda *_: True)
    assert scan(api, {}) == []


def test_another_botocore_ends_no_finding(monkeypatch: pytest.MonkeyPatch) -> None:
    function = watch("cloudformation", "Lambda::Function", {"RuntimeConfig": {"RuntimeAlias": "a"}})
    assert scan(function, {"RuntimeConfig": {"RuntimeAlias": "a", "New": 1}}) == ["RuntimeConfig"]
    monkeypatch.setattr("botocore.__version__", "9.0.0")
    assert function.scan() == function.scan() == ["RuntimeConfig"]


@pytest.mark.parametrize(("kind", "paths"), [("S3Vectors::Index", [MARKER]), ("SageMaker::ModelCard", [])])
def test_update_explains_a_recreation_only_for_a_type_with_versions(kind: str, paths: list[str]) -> None:
    resource = watch("cloudformation", kind, {}, model={"CreationTime": "2025-01-01T00:00:00Z"})
    tags = {"Tags": [{"Key": "team", "Value": "shop"}]}
    resource.deploy(tags, tags)
    assert scan(resource, {}, model={"CreationTime": "2025-02-01T00:00:00Z"}) == paths


@pytest.mark.parametrize("is_blocked", [False, True])
def test_omitted_public_access_setting_is_reported_only_if_it_changes(is_blocked: bool) -> None:
    def block(**settings: bool) -> dict[str, Any]:
        return {"PublicAccessBlockConfiguration": {"BlockPublicAcls": True, **settings}}

    bucket = WatchedResource(
        "cloudformation", make_record("S3::Bucket", block()), block(BlockPublicPolicy=is_blocked)
    )
    assert bucket.scan() == []
    assert bucket.scan(block(BlockPublicPolicy=not is_blocked)) == [
        "PublicAccessBlockConfiguration.BlockPublicPolicy"
    ]


def test_secret_in_a_watched_field_is_neither_stored_nor_shown() -> None:
    def described(password: str) -> dict[str, Any]:
        return {"AuthenticationConfiguration": {"Password": password}}

    connection = watch("cloudformation", "Glue::Connection", described(SECRET))
    assert connection.scan() == []
    connection.responses = {"main": described(f"{SECRET}2")}
    (finding,) = connection.rate(connection.live)
    assert SECRET not in repr((finding.expected, finding.live, connection.snapshot))


class TestChangesByAws:
    def test_rolling_update_suspends_processes_quietly(self) -> None:
        group = watch("cloudformation", "AutoScaling::AutoScalingGroup", {})
        group.is_stable = False
        assert scan(group, suspended("AZRebalance")) == []
        group.is_stable = True
        assert group.scan() == ["SuspendedProcesses"]

    def test_open_finding_stays_during_a_deploy(self) -> None:
        group = watch("cloudformation", "AutoScaling::AutoScalingGroup", {})
        assert scan(group, suspended("Launch")) == ["SuspendedProcesses"]
        group.is_stable = False
        assert group.scan() == ["SuspendedProcesses"]

    def test_resumed_process_is_quiet_until_it_is_suspended_again(self) -> None:
        group = watch("cdkd", "AutoScaling::AutoScalingGroup", suspended("Launch"))
        assert scan(group, {}) == []
        assert scan(group, suspended("Launch")) == ["SuspendedProcesses"]

    def test_firewall_manager_may_attach_its_web_acl(self) -> None:
        api = watch("cdkd", "AppSync::GraphQLApi", {})
        assert scan(api, {"wafWebAclArn": ACL.replace("shop", "FMManagedWebACLV2-all-17")}) == []
        assert scan(api, {}) == ["WebAclArn"]

    @pytest.mark.parametrize(
        ("volume", "paths"),
        [
            ({"Tags": [{"Key": "ebs.csi.aws.com/cluster"}]}, []),
            ({"Operator": {"Managed": True}}, []),
            ({"Tags": [{"Key": "Name"}]}, ["AttachedVolumes"]),
        ],
    )
    def test_only_a_volume_that_a_person_attached_is_found(self, volume: Any, paths: list[str]) -> None:
        instance = watch("cloudformation", "EC2::Instance", {})
        main = {"BlockDeviceMappings": [{"DeviceName": "/dev/sdf", "Ebs": {"VolumeId": "vol-2"}}]}
        assert scan(instance, main, volumes=[{"VolumeId": "vol-2", **volume}]) == paths

    def test_recalculated_rotation_period_is_quiet(self) -> None:
        def scheduled(days: int) -> dict[str, Any]:
            rules = {"ScheduleExpression": "cron(0 1 1 * ? *)", "AutomaticallyAfterDays": days}
            return ROTATION | {"RotationRules": rules}

        assert scan(watch("cdkd", "SecretsManager::Secret", scheduled(30)), scheduled(31)) == []

    def test_reader_of_auto_scaling_is_quiet(self) -> None:
        cluster = watch("cdkd", "Neptune::DBCluster", {})
        assert scan(cluster, {"DBClusterMembers": [{"DBInstanceIdentifier": "autoscaled-reader-1"}]}) == []
        assert scan(cluster, {"DBClusterMembers": [{"DBInstanceIdentifier": "mine"}]}) == ["Instances"]


class TestOwners:
    @both_sources
    @both_places
    def test_only_the_declared_element_is_explained(self, source: str, place: str) -> None:
        table = watch(source, "EC2::RouteTable", {})
        declare(
            table, place, sibling("EC2::SubnetRouteTableAssociation", RouteTableId="it", SubnetId="subnet-1")
        )
        assert scan(table, associated("subnet-1")) == []
        assert scan(table, associated("subnet-1", "subnet-2")) == ["Associations"]

    @pytest.mark.parametrize(
        ("target", "is_explained"),
        [
            ({"NetworkInterfaceId": "eni-1"}, True),
            ({"NetworkInterfaceId": "eni-2"}, False),
            ({"InstanceId": "it"}, True),
            ({"InstanceId": "i-2"}, False),
            ({"InstanceId": "it", "EIP": "192.0.2.1"}, True),
            ({"InstanceId": "it", "EIP": "192.0.2.2"}, False),
            ({}, False),
        ],
    )
    def test_association_explains_an_address_only_on_its_target(
        self, target: Any, is_explained: bool
    ) -> None:
        interface = {"NetworkInterfaceId": "eni-1", "Attachment": {"DeviceIndex": 0}}
        instance = watch("cloudformation", "EC2::Instance", {"NetworkInterfaces": [interface]})
        instance.siblings = [sibling("EC2::EIPAssociation", AllocationId="eipalloc-1", **target)]
        found = rate(
            instance, {"NetworkInterfaces": [{**interface, "Association": {"PublicIp": "192.0.2.1"}}]}
        )
        assert found == ([] if is_explained else [("ElasticIps", "high")])

    def test_finding_waits_for_the_deploy_of_another_stack(self) -> None:
        table = watch("cdkd", "EC2::RouteTable", {})
        table.other_stacks = OtherStack(unread=Answer.unknown("a deploy is running", awaits_deployment=True))
        assert scan(table, associated("subnet-1")) == ["Associations"]
        assert table.differences[0].is_foreign.awaits_deployment

    def test_declaration_for_another_resource_explains_nothing(self) -> None:
        table = watch("cdkd", "EC2::RouteTable", {})
        table.siblings = [
            sibling("EC2::SubnetRouteTableAssociation", RouteTableId="rtb-2", SubnetId="subnet-1")
        ]
        assert scan(table, associated("subnet-1")) == ["Associations"]

    @both_sources
    @both_places
    def test_deploys_add_and_remove_an_association_quietly(self, source: str, place: str) -> None:
        api = watch(source, "AppSync::GraphQLApi", {})
        declare(api, place, sibling("WAFv2::WebACLAssociation", ResourceArn=API, WebACLArn=ACL))
        assert scan(api, {"wafWebAclArn": ACL}) == []
        declare(api, place)
        assert scan(api, {}) == []
        assert scan(api, {"wafWebAclArn": ACL}) == ["WebAclArn"]

    @both_places
    def test_web_acl_of_a_classic_association_must_stay(self, place: str) -> None:
        arn = f"arn:aws:waf-regional:us-east-1:{ACCOUNT}:webacl/"
        api = watch("cloudformation", "AppSync::GraphQLApi", {})
        declare(api, place, sibling("WAFRegional::WebACLAssociation", ResourceArn=API, WebACLId="strict"))
        for live, paths in ("strict", []), ("open", ["WebAclArn"]), ("strict", []):
            assert scan(api, {"wafWebAclArn": arn + live}) == paths
        assert scan(api, {}) == ["WebAclArn"]

    def test_value_of_an_sdk_call_may_go_only_with_that_call(self) -> None:
        pool = watch("cloudformation", "Cognito::UserPool", {})
        call = {"action": "createUserPoolDomain", "parameters": {"UserPoolId": "it", "Domain": "login"}}
        pool.siblings = [replace(sibling("", Create=json.dumps(call)), resource_type="Custom::AWS")]
        assert scan(pool, {"Domain": "login"}) == []
        assert scan(pool, {}) == ["Domain"]
        assert scan(pool, {"Domain": "login"}) == []
        pool.siblings = []
        assert scan(pool, {}) == []

    def test_undeclared_delivery_to_event_bridge_may_only_be_turned_on(self) -> None:
        bucket = watch("cloudformation", "S3::Bucket", {}, notifications={})
        assert scan(bucket, {}, notifications={"EventBridgeConfiguration": {}}) == []
        assert scan(bucket, {}, notifications={}) == ["EventBridgeDelivery"]
        assert scan(bucket, {}, notifications={"EventBridgeConfiguration": {}}) == []

    @both_places
    def test_delivery_for_guard_duty_may_go_only_with_its_plan(self, place: str) -> None:
        bucket = watch("cloudformation", "S3::Bucket", {}, notifications={})
        protected = {"S3Bucket": {"BucketName": "it"}}
        declare(bucket, place, sibling("GuardDuty::MalwareProtectionPlan", ProtectedResource=protected))
        assert scan(bucket, {}, notifications={"EventBridgeConfiguration": {}}) == []
        assert scan(bucket, {}, notifications={}) == ["EventBridgeDelivery"]
        assert scan(bucket, {}, notifications={"EventBridgeConfiguration": {}}) == []
        declare(bucket, place)
        assert scan(bucket, {}, notifications={}) == []

    def test_key_of_durable_executions_is_watched_where_cdkd_omits_it(self) -> None:
        function = watch("cdkd", "Lambda::Function", {})
        assert scan(function, {"DurableConfig": {"KMSKeyArn": "key"}}) == ["DurableExecutionKey"]

    def test_replica_may_go_only_with_its_declaration(self) -> None:
        table = watch("cloudformation", "DynamoDB::Table", replicated("eu-west-1"))
        replica = sibling("", TableName="it", Region="eu-west-1")
        table.siblings = [replace(replica, resource_type="Custom::DynamoDBReplica")]
        assert scan(table, {}) == ["Replicas"]
        assert scan(table, replicated("eu-west-1")) == []
        table.siblings = []
        assert scan(table, {}) == []

    def test_sdk_call_of_a_stack_explains_its_own_value(self) -> None:
        pool = watch("cloudformation", "Cognito::UserPool", {})
        call = {"action": "createUserPoolDomain", "parameters": {"UserPoolId": "it", "Domain": "login"}}
        pool.siblings = [replace(sibling("", Create=json.dumps(call)), resource_type="Custom::AWS")]
        assert scan(pool, {"Domain": "login"}) == []
        assert scan(pool, {"Domain": "other"}) == ["Domain"]


class TestUpgrade:
    @staticmethod
    def forget(resource: WatchedResource) -> None:
        """Make the snapshot one of a release that had none of these fields and formats."""
        assert resource.snapshot
        assert resource.snapshot.deployment
        deployed = resource.snapshot.deployment.model_copy(
            update={"undeclared_values": {}, "read_formats": {}}
        )
        resource.snapshot = resource.snapshot.model_copy(update={"deployment": deployed})

    @both_sources
    @pytest.mark.parametrize("is_deployed", [False, True])
    def test_newly_watched_value_is_adopted(self, source: str, is_deployed: bool) -> None:
        group = watch(source, "AutoScaling::AutoScalingGroup", {})
        self.forget(group)
        if is_deployed:
            group.deploy({}, {})
        assert scan(group, suspended("Launch") | {"CreatedTime": CREATED}) == group.scan() == []
        assert scan(group, suspended("Launch", "Terminate")) == ["SuspendedProcesses"]

    @both_sources
    def test_critical_value_is_not_adopted(self, source: str) -> None:
        secret = watch(source, "SecretsManager::Secret", {})
        self.forget(secret)
        foreign = ROTATION | {"RotationLambdaARN": ROTATOR.replace(ACCOUNT, "999988887777")}
        assert rate(secret, foreign) == [("Rotation", "critical")]
        assert secret.scan() == ["Rotation"]

    @pytest.fixture
    def function(self, monkeypatch: pytest.MonkeyPatch) -> WatchedResource:
        """A function whose snapshot is from before `Layers` was read."""
        function = watch("cloudformation", "Lambda::Function", {})
        spec = registry.get_declaration("AWS::Lambda::Function")
        assert spec
        monkeypatch.setitem(spec.read_formats, "Layers", 1)
        return function

    @staticmethod
    def layers(account: str, *versions: int) -> dict[str, Any]:
        return {"Layers": [f"arn:aws:lambda:us-east-1:{account}:layer:a:{number}" for number in versions]}

    def test_newly_read_value_is_adopted_until_it_changes(self, function: WatchedResource) -> None:
        assert function.scan(self.layers(ACCOUNT, 1)) == function.scan() == []
        assert function.scan(self.layers(ACCOUNT, 2))

    def test_adopted_value_is_a_finding_if_it_returns(self, function: WatchedResource) -> None:
        assert function.scan(self.layers(ACCOUNT, 1)) == function.scan({}) == []
        assert function.scan(self.layers(ACCOUNT, 1))

    def test_newly_read_value_that_is_critical_is_reported(self, function: WatchedResource) -> None:
        assert function.scan(self.layers("999988887777", 1))

    def test_adoption_waits_for_a_successful_read(self, function: WatchedResource) -> None:
        assert function.scan({"Layers": UNKNOWN}) == []
        assert function.scan(self.layers(ACCOUNT, 1)) == function.scan() == []

    def test_high_value_is_not_adopted_after_a_long_wait(self, function: WatchedResource) -> None:
        function.scan({"Layers": UNKNOWN})
        assert function.snapshot
        assert function.snapshot.unread_since
        function.snapshot = function.snapshot.model_copy(update={"unread_since": "2020-01-01T00:00:00Z"})
        assert function.scan() == []
        assert function.scan(self.layers(ACCOUNT, 1))

    def test_value_that_is_added_after_the_upgrade_is_reported(self, function: WatchedResource) -> None:
        assert function.scan() == []
        assert function.scan(self.layers(ACCOUNT, 1))


def test_no_watched_field_has_the_name_of_something_that_is_read() -> None:
    for spec in registry.list_types():
        names = {*spec.readable_properties, *(item.name for item in getattr(spec, "children", ()))}
        assert names.isdisjoint(spec.non_schema_fields), spec.name
