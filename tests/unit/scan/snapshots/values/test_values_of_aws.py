"""Values that AWS adds, derives or repeats are no drift in any scan, and a similar edit still is."""

from typing import Any

import pytest

from tests.support.scan.captures import SOURCES, WatchedResource
from tests.support.scanners import make_record

each_source = pytest.mark.parametrize("source", SOURCES)

EGRESS = "SecurityGroupEgress"
ALL_IPV4 = {"IpProtocol": "-1", "CidrIp": "0.0.0.0/0", "Description": "Allow all outbound traffic by default"}
ALL_IPV6 = {"IpProtocol": "-1", "CidrIpv6": "::/0"}
SSH = {"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22, "CidrIp": "10.0.0.0/8"}


def watch(source: str, kind: str, declared: Any, live: Any, *siblings: Any) -> WatchedResource:
    resource = WatchedResource(source, make_record(kind, declared), live, siblings=siblings)
    assert resource.scan() == []
    return resource


def make_sibling(kind: str, physical_id: str, properties: Any) -> Any:
    return make_record(kind, properties, logical_id="Sibling", physical_id=physical_id)


@each_source
@pytest.mark.parametrize(
    ("declared", "added", "paths"),
    [
        ([ALL_IPV4], ALL_IPV6, []),
        (None, ALL_IPV6, []),
        ([ALL_IPV4], ALL_IPV6 | {"Description": "mine"}, [f"{EGRESS}.all:::/0"]),
        ([SSH], ALL_IPV6, [f"{EGRESS}.all:::/0"]),
    ],
)
def test_ec2_allows_outbound_ipv6_only_in_an_open_group(source, declared, added, paths) -> None:
    template = {EGRESS: declared} if declared else {}
    group = watch(source, "EC2::SecurityGroup", template, {EGRESS: declared or []})
    assert group.scan({EGRESS: [*(declared or []), added]}) == paths


def test_ec2_allows_outbound_ipv6_beside_a_separate_open_rule() -> None:
    group_id = make_record("EC2::SecurityGroup", {}).physical_id
    rule = make_sibling("EC2::SecurityGroupEgress", "sgr-1", {"GroupId": group_id, **ALL_IPV4})
    group = watch("cloudformation", "EC2::SecurityGroup", {EGRESS: [SSH]}, {EGRESS: [SSH, ALL_IPV4]}, rule)
    assert group.scan({EGRESS: [SSH, ALL_IPV4, ALL_IPV6]}) == []


def test_outbound_ipv6_since_a_capture_is_reported_if_a_separate_rule_limits_the_group() -> None:
    group_id = make_record("EC2::SecurityGroup", {}).physical_id
    rule = make_sibling("EC2::SecurityGroupEgress", "sgr-1", {"GroupId": group_id, **SSH})
    group = watch("cdkd", "EC2::SecurityGroup", {}, {EGRESS: [SSH]}, rule)
    assert len(group.scan({EGRESS: [SSH, ALL_IPV6]})) == 1


@each_source
@pytest.mark.parametrize("stored", ["office", "vpn"])
def test_rule_that_is_declared_twice_counts_once(source: str, stored: str) -> None:
    name = "SecurityGroupIngress"
    rules = [SSH | {"Description": "office"}, SSH | {"Description": "vpn"}]
    live = SSH | {"Description": stored}
    group = watch(source, "EC2::SecurityGroup", {name: rules}, {name: [live]})
    ssh = f'{name}."tcp:22:10.0.0.0/8"'

    assert group.scan({name: [live, SSH | {"CidrIp": "0.0.0.0/0"}]}) == [f'{name}."tcp:22:0.0.0.0/0"']
    assert group.scan({name: [SSH | {"Description": "edited"}]}) == [ssh]
    assert group.scan({name: []}) == [ssh]


@each_source
def test_id_that_is_declared_twice_counts_once(source: str) -> None:
    def attach(*ids: str) -> Any:
        return {"VpcConfig": {"SecurityGroupIds": list(ids)}}

    function = watch(source, "Lambda::Function", attach("sg-1", "sg-2", "sg-1"), attach("sg-2", "sg-1"))
    assert function.scan(attach("sg-1")) == ["VpcConfig.SecurityGroupIds"]


def test_repeated_element_of_an_ordered_list_counts_twice() -> None:
    declared = {"ImageConfig": {"Command": ["-v", "-v"]}}
    function = watch("cloudformation", "Lambda::Function", declared, declared)
    assert function.scan({"ImageConfig": {"Command": ["-v"]}}) == ["ImageConfig.Command"]


def release(number: int) -> Any:
    return {"Deployment": {"Revision": {"S3Location": {"Bucket": "releases", "Key": f"{number}.zip"}}}}


@each_source
@pytest.mark.parametrize("first", [{}, release(1)])
def test_codedeploy_release_is_no_setting(source: str, first: Any) -> None:
    role = {"ServiceRoleArn": "arn:aws:iam::111122223333:role/deploy"}
    group = watch(source, "CodeDeploy::DeploymentGroup", role | first, role | first)
    assert group.scan(role | release(2)) == []
    assert group.scan({"ServiceRoleArn": "arn:aws:iam::111122223333:role/admin"} | release(3)) == [
        "ServiceRoleArn"
    ]


@each_source
@pytest.mark.parametrize(
    ("action", "name", "paths"),
    [
        ("COPY_AUTO_SCALING_GROUP", "CodeDeploy_live_d-A1B2C3D4E", []),
        ("COPY_AUTO_SCALING_GROUP", "CodeDeploy_test_d-A1B2C3D4E", ["AutoScalingGroups"]),
        ("DISCOVER_EXISTING", "CodeDeploy_live_d-A1B2C3D4E", ["AutoScalingGroups"]),
    ],
)
def test_blue_green_release_replaces_the_auto_scaling_group(source, action, name, paths) -> None:
    declared = {
        "DeploymentGroupName": "live",
        "AutoScalingGroups": ["web"],
        "BlueGreenDeploymentConfiguration": {"GreenFleetProvisioningOption": {"Action": action}},
    }
    group = watch(source, "CodeDeploy::DeploymentGroup", declared, declared)
    assert group.scan(declared | {"AutoScalingGroups": [name]}) == paths


MEMBER = {"DBClusterIdentifier": "orders", "DBInstanceClass": "db.r6g.large"}
CLUSTER_SETTINGS = {"BackupRetentionPeriod": 7, "EnableCloudwatchLogsExports": ["postgresql"]}


@each_source
@pytest.mark.parametrize("repeated", [{}, CLUSTER_SETTINGS])
def test_edit_of_a_cluster_is_not_reported_on_its_instance(source: str, repeated: Any) -> None:
    cluster = make_sibling("RDS::DBCluster", "orders", CLUSTER_SETTINGS)
    instance = watch(source, "RDS::DBInstance", MEMBER | repeated, MEMBER | CLUSTER_SETTINGS, cluster)
    edited = MEMBER | {"BackupRetentionPeriod": 1}
    assert instance.scan(edited) == []
    assert instance.scan(edited | {"DBInstanceClass": "db.t4g.medium"}) == ["DBInstanceClass"]


@each_source
def test_setting_that_an_instance_declares_is_compared_without_its_cluster(source: str) -> None:
    declared = MEMBER | {"BackupRetentionPeriod": 7}
    instance = watch(source, "RDS::DBInstance", declared, declared)
    assert instance.scan(declared | {"BackupRetentionPeriod": 1}) == ["BackupRetentionPeriod"]


@each_source
@pytest.mark.parametrize(
    ("name", "field"),
    [
        ("EmailVerificationMessage", "EmailMessage"),
        ("EmailVerificationSubject", "EmailSubject"),
        ("SmsVerificationMessage", "SmsMessage"),
    ],
)
@pytest.mark.parametrize("declares_template", [True, False])
def test_message_that_cognito_repeats_counts_once(source, name, field, declares_template) -> None:
    template = "VerificationMessageTemplate"

    def with_text(text: str) -> Any:
        return {name: text, template: {field: text}}

    declared = template if declares_template else name
    pool = watch(source, "Cognito::UserPool", {declared: with_text("a")[declared]}, with_text("a"))
    assert pool.scan(with_text("b")) == [f"{template}.{field}" if declares_template else name]


@each_source
def test_trigger_that_cognito_repeats_counts_once(source: str) -> None:
    def with_trigger(name: str) -> Any:
        arn = f"arn:aws:lambda:us-east-1:111122223333:function:{name}"
        return {"PreTokenGeneration": arn, "PreTokenGenerationConfig": {"LambdaArn": arn}}

    declared = {"PreTokenGenerationConfig": with_trigger("a")["PreTokenGenerationConfig"]}
    pool = watch(source, "Cognito::UserPool", {"LambdaConfig": declared}, {"LambdaConfig": with_trigger("a")})
    assert pool.scan({"LambdaConfig": with_trigger("b")}) == [
        "LambdaConfig.PreTokenGenerationConfig.LambdaArn"
    ]


@pytest.mark.parametrize(
    ("kind", "declared", "old_edit"),
    [
        (
            "AppSync::DataSource",
            {},
            {"HttpConfig": {"AuthorizationConfig": {"AuthorizationType": "AWS_IAM"}}},
        ),
        ("AppSync::Resolver", {}, {"MaxBatchSize": 5}),
        ("ApiGatewayV2::Integration", {}, {"PassthroughBehavior": "NEVER"}),
        ("AutoScaling::AutoScalingGroup", {}, {"PlacementGroup": "rack"}),
        ("Glue::Database", {"DatabaseInput": {}}, {"DatabaseInput": {"Description": "mine"}}),
    ],
)
def test_default_that_an_upgrade_learns_reports_no_old_value(kind, declared, old_edit) -> None:
    resource = watch("cloudformation", kind, declared, declared)
    deployment = resource.snapshot.deployment.model_copy(
        update={"read_formats": {}, "undeclared_values": old_edit}
    )
    resource.snapshot = resource.snapshot.model_copy(update={"deployment": deployment})
    assert resource.scan(old_edit) == []
    assert WatchedResource("cloudformation", make_record(kind, declared), old_edit).scan() != []


@each_source
def test_image_of_a_parameter_is_compared_with_the_first_read(source: str) -> None:
    instance = watch(source, "EC2::Instance", {"ImageId": "resolve:ssm:/golden"}, {"ImageId": "ami-1"})
    assert instance.scan() == []
    assert instance.scan({"ImageId": "ami-2"}) == ["ImageId"]


def test_timeout_of_a_durable_function_is_compared_with_the_first_read() -> None:
    durable = {"DurableConfig": {"ExecutionTimeout": 600}}
    function = watch("cloudformation", "Lambda::Function", durable, durable | {"Timeout": 600})
    assert function.scan(durable | {"Timeout": 60}) == ["Timeout"]


@pytest.mark.parametrize(
    ("is_upgrade", "note"), [(True, "the value is no longer considered drift"), (False, "")]
)
def test_value_that_an_earlier_reader_hid_is_not_called_reverted(is_upgrade: bool, note: str) -> None:
    name = "IdentityValidationExpression"
    declared = {"AuthorizerType": "REQUEST", name: "^a$"}
    authorizer = WatchedResource(
        "cloudformation", make_record("ApiGatewayV2::Authorizer", declared), {"AuthorizerType": "REQUEST"}
    )
    assert authorizer.scan() == [name]
    if is_upgrade:
        deployment = authorizer.snapshot.deployment.model_copy(update={"read_formats": {}})
        authorizer.snapshot = authorizer.snapshot.model_copy(update={"deployment": deployment})

    assert authorizer.scan(declared) == []
    assert authorizer.closures[name].note == note
