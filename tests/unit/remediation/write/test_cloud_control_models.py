"""The model that a Cloud Control update handler receives, and the refusals in the plan."""

from typing import Any

import pytest

from driftwarden.core.model import ABSENT, ResourceState
from driftwarden.core.property_paths import get_value
from driftwarden.core.unknown_values import format_unknown
from driftwarden.remediation.model.plan import RefusalKind
from driftwarden.remediation.write.cloud_control.patch import Patch, build_patch
from driftwarden.remediation.write.dependents import add_dependents
from driftwarden.remediation.write.desired import DesiredProperties
from driftwarden.resources.registry import get_declared_properties, list_types
from driftwarden.resources.schema.store import get_schema
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler
from tests.support.reverts.patches import apply_operations
from tests.support.reverts.planning import expect_refusal, expect_step, plan_subject

Json = dict[str, Any]


def make_patch(kind: str, live: Json, reverted: Json, template: Json, stored: Json | None = None) -> Patch:
    record = ResourceState(
        logical_id="Subject", resource_type=f"AWS::{kind}", physical_id="id", properties=template
    )
    desired = {name: value for name, value in (live | reverted).items() if value is not ABSENT}
    return build_patch(
        record, template=template, live=live, desired=desired, drifted=reverted, stored=stored or live
    )


def build_model(
    kind: str, live: Json, reverted: Json, template: Json | None = None, stored: Json | None = None
) -> Json:
    patch = make_patch(kind, live, reverted, template or {}, stored)
    assert not patch.refused
    return apply_operations(live if stored is None else stored, patch.operations)


def revert_unrelated(kind: str, returned: Json, template: Json | None = None) -> Json:
    """Revert an unrelated property, and return the rest of the model."""
    model = build_model(kind, returned, {"Unrelated": 1}, template)
    assert model.pop("Unrelated") == 1
    return model


def test_patch_contains_only_the_difference() -> None:
    live = {"A": {"a/b": 1, "c~d": 1, "same": 1, "extra": 1}, "B": [1, 2], "C": 1}
    patch = make_patch("Unheard::Of", live, {"A": {"a/b": 2, "c~d": 2, "same": 1}, "B": [2]}, {})
    assert patch.operations == [
        {"op": "add", "path": "/A/a~1b", "value": 2},
        {"op": "add", "path": "/A/c~0d", "value": 2},
        {"op": "remove", "path": "/A/extra"},
        {"op": "add", "path": "/B", "value": [2]},
    ]


@pytest.mark.parametrize(
    ("kind", "returned", "template", "expected"),
    [
        ("RDS::DBInstance", {}, {"ApplyImmediately": "false"}, {"ApplyImmediately": False}),
        ("RDS::DBInstance", {}, {"MasterUserPassword": "initial", "DBSnapshotIdentifier": "old"}, {}),
        ("DataSync::LocationSMB", {}, {"Password": "initial"}, {"Password": "initial"}),
        ("Lambda::Function", {"Code": {}}, {"Code": {"ZipFile": "pass"}}, {"Code": {}}),
        ("SecretsManager::Secret", {}, {"GenerateSecretString": {"PasswordLength": 30}}, {}),
        ("DocDB::DBCluster", {}, {"RotateMasterUserPassword": True}, {}),
        (
            "StepFunctions::StateMachineAlias",
            {},
            {"DeploymentPreference": {"Type": "ALL_AT_ONCE", "StateMachineVersionArn": "arn"}},
            {},
        ),
        ("Bedrock::Flow", {}, {"DefinitionString": "{}"}, {}),
        ("Bedrock::Flow", {}, {"DefinitionS3Location": {"Bucket": "flows", "Key": "a"}}, {}),
        ("RedshiftServerless::Workgroup", {}, {"SnapshotName": "old"}, {}),
        ("SSM::Parameter", {"Tier": "Advanced"}, {"Tier": "Intelligent-Tiering"}, {"Tier": "Advanced"}),
        (
            "StepFunctions::StateMachine",
            {"DefinitionString": "{}"},
            {"Definition": {}},
            {"DefinitionString": "{}"},
        ),
        ("IAM::User", {}, {"LoginProfile": {"Password": "initial", "PasswordResetRequired": True}}, {}),
        (
            "Synthetics::Canary",
            {},
            {"RunConfig": {"EnvironmentVariables": {"URL": "a"}}},
            {"RunConfig": {"EnvironmentVariables": {"URL": "a"}}},
        ),
    ],
)
def test_only_safe_write_only_values_are_resent(
    kind: str, returned: Json, template: Json, expected: Json
) -> None:
    assert revert_unrelated(kind, returned, template) == expected


def test_write_only_object_with_a_create_only_field_is_left_out_with_a_warning() -> None:
    template = {"SourceParameters": {"KinesisStreamParameters": {"StartingPosition": "LATEST"}}}
    patch = make_patch("Pipes::Pipe", {"Description": "b"}, {"Description": "a"}, template)
    assert [operation["path"] for operation in patch.operations] == ["/Description"]
    assert [warning.text for warning in patch.warnings] == [
        "SourceParameters cannot be read or sent again, so the update leaves it out. "
        "Check its value after the revert"
    ]


def test_write_only_value_is_restored_in_its_own_list_element() -> None:
    tunnels = [{"TunnelInsideCidr": f"169.254.{number}.0/30"} for number in (10, 20)]
    declared = [tunnels[0] | {"PreSharedKey": "first.key"}, tunnels[1] | {"PreSharedKey": "second.key"}]
    name = "VpnTunnelOptionsSpecifications"
    assert (
        revert_unrelated("EC2::VPNConnection", {name: tunnels[::-1]}, {name: declared})[name]
        == declared[::-1]
    )
    assert revert_unrelated("EC2::VPNConnection", {name: tunnels[1:]}, {name: declared})[name] == declared[1:]


CONNECTION = {"Description": "a", "AuthParameters": {"BasicAuthParameters": {"Username": "shop"}}}


@pytest.mark.parametrize(
    ("kind", "name", "is_known_to_stay"),
    [
        ("BackupGateway::Hypervisor", "Password", False),
        ("Connect::User", "Password", True),
        ("DocDBElastic::Cluster", "AdminUserPassword", False),
        ("ElastiCache::User", "Passwords", False),
        ("FSx::StorageVirtualMachine", "SvmAdminPassword", False),
        ("Lightsail::Database", "MasterUserPassword", False),
        ("RDS::DBInstance", "MasterUserPassword", True),
        ("RedshiftServerless::Namespace", "AdminUserPassword", False),
    ],
)
def test_plan_says_if_an_omitted_password_may_not_stay(kind: str, name: str, is_known_to_stay: bool) -> None:
    patch = make_patch(kind, {}, {"Unrelated": 1}, {name: "planted"})
    assert "planted" not in repr(patch)
    assert (f"leaves out {name}, because" in repr(patch.warnings)) is not is_known_to_stay


def plan_connection(password: str, **fields: Any) -> Any:
    parameters = {"BasicAuthParameters": {"Username": "shop", "Password": password}}
    template = CONNECTION | {"AuthParameters": parameters}
    return plan_subject(
        "AWS::Events::Connection", CONNECTION | {"Description": "b"}, template=template, **fields
    )


@pytest.mark.parametrize("observed", [CONNECTION, None], ids=["cdkd", "CloudFormation"])
def test_plan_names_a_resent_value_without_showing_it(observed: Json | None) -> None:
    step = expect_step(plan_connection("planted-Secret-71", observed=observed))
    assert any("BasicAuthParameters.Password, so the update sends" in text for text in step.warnings)
    assert "planted" not in step.model_dump_json()


@pytest.mark.parametrize("observed", [CONNECTION, None], ids=["cdkd", "CloudFormation"])
@pytest.mark.parametrize(
    ("password", "leaves"),
    [
        ("***", ()),
        (format_unknown("Partner.Password"), ()),
        ("{{resolve:ssm-secure:password}}", ()),
        ("no-echo", (("AuthParameters", "BasicAuthParameters", "Password"),)),
    ],
)
def test_plan_refuses_if_a_write_only_value_is_unknown(
    password: str, leaves: Any, observed: Json | None
) -> None:
    step, refusals = plan_connection(password, observed=observed, leaves=leaves)
    assert step is None
    assert refusals[0].kind is RefusalKind.UPDATE_NOT_SUPPORTED
    assert "Password is write-only and its value is unknown. Instead, restore the value" in refusals[0].reason


def test_write_only_text_that_cloudformation_may_have_damaged_is_not_resent() -> None:
    step, refusals = plan_connection("p?ssword", has_lossy_text=True)
    assert step is None
    assert "Password is write-only and its value is unknown" in refusals[0].reason
    assert expect_step(plan_connection("p?ssword"))
    assert expect_step(plan_connection("password", has_lossy_text=True))


def test_console_password_is_never_resent() -> None:
    live = {"Path": "/b/", "LoginProfile": {"PasswordResetRequired": False}}
    patch = make_patch("IAM::User", live, {"Path": "/a/"}, {"LoginProfile": {"Password": "initial"}})
    assert not patch.operations
    assert "LoginProfile.Password is required, but is write-only" in patch.refused["Path"]


def test_plan_refuses_if_a_part_of_a_write_only_list_is_unknown() -> None:
    template = {"Port": 1, "SecurityGroupIds": ["sg-1", format_unknown("Group.GroupId")]}
    live = {"SnapshotRetentionLimit": 0}
    step, refusals = plan_subject(
        "AWS::ElastiCache::ReplicationGroup", live, observed={"SnapshotRetentionLimit": 7}, template=template
    )
    assert step is None
    assert "SecurityGroupIds is write-only" in refusals[0].reason


@pytest.mark.parametrize("secret", ["s3cr3t", "***"])
def test_unedited_oidc_action_keeps_the_existing_secret(secret: str) -> None:
    returned, template = (
        {
            "DefaultActions": [
                {"Type": "authenticate-oidc", "AuthenticateOidcConfig": {"ClientId": "a", **extra}}
            ]
        }
        for extra in ({}, {"ClientSecret": secret})
    )
    (action,) = revert_unrelated("ElasticLoadBalancingV2::Listener", returned, template)["DefaultActions"]
    assert action["AuthenticateOidcConfig"].keys() == {"ClientId", "UseExistingClientSecret"}


def match_bytes(**fields: str) -> Json:
    return {"Rules": [{"Statement": {"NotStatement": {"Statement": {"ByteMatchStatement": fields}}}}]}


def list_features(**statuses: str) -> Json:
    return {"Features": [{"Name": name, "Status": status} for name, status in statuses.items()]}


@pytest.mark.parametrize(
    ("kind", "returned", "expected"),
    [
        ("WAFv2::IPSet", {"Description": "", "Addresses": []}, {"Addresses": []}),
        ("WAFv2::WebACL", {"DefaultAction": {"Allow": {}}}, {"DefaultAction": {"Allow": {}}}),
        ("KinesisVideo::Stream", {"Tags": []}, {}),
        ("Lambda::EventInvokeConfig", {"DestinationConfig": {"OnFailure": {}}}, {"DestinationConfig": {}}),
        (
            "S3::Bucket",
            {"MetricsConfigurations": [{"Id": "a", "TagFilters": [None]}]},
            {"MetricsConfigurations": [{"Id": "a"}]},
        ),
        ("VpcLattice::Rule", {"Match": {"HttpMatch": {"HeaderMatches": []}}}, {"Match": {"HttpMatch": {}}}),
        (
            "Glue::Job",
            {"WorkerType": "G.1X", "MaxCapacity": 2, "AllocatedCapacity": 2},
            {"WorkerType": "G.1X"},
        ),
        ("Glue::Job", {"WorkerType": "", "NumberOfWorkers": 0, "MaxCapacity": 2}, {"MaxCapacity": 2}),
        ("EC2::Volume", {"VolumeType": "gp2", "Iops": 100}, {"VolumeType": "gp2"}),
        (
            "ECS::Service",
            {"SchedulingStrategy": "DAEMON", "DesiredCount": 2},
            {"SchedulingStrategy": "DAEMON"},
        ),
        (
            "CloudFront::Distribution",
            {"DistributionConfig": {"ViewerCertificate": {"SslSupportMethod": "vip"}}},
            {"DistributionConfig": {"ViewerCertificate": {"CloudFrontDefaultCertificate": True}}},
        ),
        (
            "WAFv2::RuleGroup",
            match_bytes(SearchString="/login", SearchStringBase64="L2xvZ2lu"),
            match_bytes(SearchStringBase64="L2xvZ2lu"),
        ),
        (
            "GuardDuty::Detector",
            list_features(EKS_RUNTIME_MONITORING="DISABLED", RUNTIME_MONITORING="ENABLED"),
            list_features(RUNTIME_MONITORING="ENABLED"),
        ),
        (
            "GuardDuty::Detector",
            list_features(EKS_RUNTIME_MONITORING="ENABLED", RUNTIME_MONITORING="DISABLED"),
            list_features(EKS_RUNTIME_MONITORING="ENABLED"),
        ),
    ],
)
def test_values_that_aws_returns_but_rejects_are_removed(kind: str, returned: Json, expected: Json) -> None:
    assert revert_unrelated(kind, returned) == expected


def test_reverted_search_string_replaces_its_outdated_encoding() -> None:
    live, reverted = (
        match_bytes(SearchString=text, SearchStringBase64="L2xvZ2lu") for text in ("/login", "/a")
    )
    assert build_model("WAFv2::RuleGroup", live, reverted) == match_bytes(SearchString="/a")


def test_reverted_data_source_is_sent_as_a_feature() -> None:
    live = {"DataSources": {"S3Logs": {"Enable": False}}, **list_features(S3_DATA_EVENTS="DISABLED")}
    model = build_model("GuardDuty::Detector", live, {"DataSources": {"S3Logs": {"Enable": True}}})
    assert model == list_features(S3_DATA_EVENTS="ENABLED")


def test_definition_is_written_where_aws_returns_it() -> None:
    model = build_model(
        "StepFunctions::StateMachine", {"DefinitionString": "{}"}, {"Definition": {"StartAt": "A"}}
    )
    assert model == {"DefinitionString": '{"StartAt":"A"}'}


@pytest.mark.parametrize(
    ("kind", "name", "live", "default"),
    [("IAM::Role", "MaxSessionDuration", 7200, 3600), ("GuardDuty::Filter", "Action", "ARCHIVE", "NOOP")],
)
def test_removed_value_is_set_to_its_default(kind: str, name: str, live: Any, default: Any) -> None:
    patch = make_patch(kind, {name: live}, {name: ABSENT}, {})
    assert patch.operations == [{"op": "add", "path": f"/{name}", "value": default}]
    assert "is set to its default" in patch.warnings[0].text


def test_dependent_field_is_left_out_and_not_set_to_its_default() -> None:
    record = ResourceState(
        logical_id="Subject",
        resource_type="AWS::ElasticLoadBalancingV2::TargetGroup",
        physical_id="id",
        properties={},
        provisioned_by="cc-api",
    )
    live = {"HealthCheckProtocol": "HTTP", "HealthCheckPath": "/health", "Matcher": {"HttpCode": "204"}}
    desired = DesiredProperties(
        values=live | {"HealthCheckProtocol": "TCP"}, drifted=frozenset({"HealthCheckProtocol"})
    )
    update = add_dependents(record.resource_type, desired, live)
    patch = build_patch(
        record,
        template={},
        live=live,
        desired=update.desired.values,
        drifted=update.desired.drifted,
        omitted=update.omitted,
        stored=live,
    )
    assert apply_operations(live, patch.operations) == {"HealthCheckProtocol": "TCP"}
    assert patch.warnings == ()


@pytest.mark.parametrize(
    ("kind", "name", "action"),
    [
        ("AmazonMQ::Broker", "HostInstanceType", "mq:RebootBroker"),
        ("AmazonMQ::Broker", "Tags", ""),
        ("SageMaker::NotebookInstance", "InstanceType", "sagemaker:StopNotebookInstance"),
        ("RDS::DBInstance", "Tags", "rds:RebootDBInstance"),
        ("Redshift::ScheduledAction", "Schedule", ""),
        ("CloudTrail::Trail", "S3KeyPrefix", ""),
    ],
)
def test_handler_that_can_interrupt_its_resource_has_a_warning(kind: str, name: str, action: str) -> None:
    live, reverted = ([{"Key": "a", "Value": value}] if name == "Tags" else value for value in "ba")
    patch = make_patch(kind, {name: live}, {name: reverted}, {})
    assert patch.operations
    texts = [warning.text for warning in patch.warnings if "may interrupt" in warning.text]
    assert [text.rpartition("can call ")[2] for text in texts] == action.split()


def test_removed_tags_keep_those_of_aws() -> None:
    system, added = {"Key": "aws:cloudformation:stack-name", "Value": "a"}, {"Key": "team", "Value": "a"}
    model = build_model(
        "KinesisVideo::Stream", {"Tags": [added]}, {"Tags": ABSENT}, stored={"Tags": [system, added]}
    )
    assert model == {"Tags": [system]}


def test_tags_from_a_service_api_get_the_form_of_the_schema() -> None:
    live, reverted = ({"Tags": [{"Key": "team", "Value": value}]} for value in "ba")
    model = build_model("Glue::Job", live, reverted, stored={"Tags": {"aws:x": "1", "team": "b"}})
    assert model == {"Tags": {"aws:x": "1", "team": "a"}}


def test_invalid_value_is_refused_and_other_properties_are_reverted() -> None:
    observed, live = {"Priority": 0.5, "Action": {"FixedResponse": {"StatusCode": 404}}}, {"Priority": 9}
    step, (refusal,) = plan_subject("AWS::VpcLattice::Rule", live, observed=observed)
    assert step is not None
    assert step.step.properties == ("Action",)
    assert refusal.reason.startswith(
        "Priority violates the `type` constraint of the registry schema. Instead, restore"
    )


def test_limit_that_a_returned_value_exceeds_is_not_applied() -> None:
    returned = {"Schema": [{"Name": "phone_number_verified"}]}
    assert revert_unrelated("Cognito::UserPool", returned) == returned


def test_removal_of_a_required_value_is_refused() -> None:
    patch = make_patch("VpcLattice::Rule", {"Priority": 9}, {"Priority": ABSENT}, {})
    assert patch.refused["Priority"].startswith("Priority is required")


def test_required_value_that_cannot_be_sent_again_is_refused() -> None:
    patch = make_patch("DataZone::Project", {"Name": "b"}, {"Name": "a"}, {"DomainIdentifier": "dzd_a"})
    assert "DomainIdentifier is required, but is write-only" in patch.refused["Name"]


def test_value_that_the_handler_cannot_receive_is_refused() -> None:
    patch = make_patch("EC2::Volume", {"VolumeType": "gp2", "Iops": 300}, {"Iops": 100}, {})
    assert patch.refused["Iops"].startswith("Cloud Control cannot change this value")


def test_plan_refuses_a_type_without_an_update_handler() -> None:
    live, observed = ({"MonitoringSubscription": {"A": value}} for value in "ba")
    refusal = expect_refusal(plan_subject("AWS::CloudFront::MonitoringSubscription", live, observed=observed))
    assert refusal.reason.startswith("Cloud Control has no update handler")


@pytest.mark.parametrize(
    "spec",
    [spec for spec in list_types() if spec.update_handler != UpdateHandler()],
    ids=lambda spec: spec.name,
)
def test_declared_handler_facts_match_the_schema(spec: ResourceType) -> None:
    handler, schema = spec.update_handler, get_schema(spec.name)
    assert schema is not None
    assert schema.updatable
    assert handler.evidence
    for path in handler.not_resent:
        assert any(f"{'.'.join(inner)}.".startswith(f"{path}.") for inner in schema.write_only), path
    for name in handler.service_properties:
        assert spec.properties[name].writes
    for name, value in handler.reset_values.items():
        shape = schema.root
        for field in name.split("."):
            assert field in shape.properties, name
            shape = shape.get_field(field)
        if "." in name:
            continue  # The cases in `tests/cases/reverts` have whole models with such fields.
        assert get_value(build_model(spec.name[5:], {name: None}, {name: ABSENT}), (name,)) == value


def test_empty_image_builder_tags_are_not_sent() -> None:
    assert revert_unrelated("ImageBuilder::InfrastructureConfiguration", {"ResourceTags": {}}) == {}


def test_domain_gets_its_machine_learning_options_only_if_they_are_on_or_reverted() -> None:
    kind = "OpenSearchService::Domain"
    on, off = ({"AIMLOptions": {"S3VectorsEngine": {"Enabled": flag}}} for flag in (True, False))
    assert revert_unrelated(kind, off) == {}
    assert revert_unrelated(kind, on) == on
    assert build_model(kind, on, off) == off


def test_rotation_schedule_is_never_written() -> None:
    kind = "AWS::SecretsManager::RotationSchedule"
    template, live = ({"RotationRules": {"AutomaticallyAfterDays": days}} for days in (30, 365))
    assert "rotate the secret" in expect_refusal(plan_subject(kind, live, template=template)).reason

    schema = get_schema(kind)
    assert schema is not None
    refused = {name for name, prop in get_declared_properties(kind).items() if prop.refuse}
    assert schema.root.properties.keys() - refused == {"Id", "SecretId"}


@pytest.mark.parametrize(
    ("kind", "name", "text"),
    [
        ("SSM::Association", "ScheduleOffset", "runs at once"),
        ("Synthetics::Canary", "FailureRetentionPeriod", "starts the canary"),
    ],
)
def test_plan_warns_of_the_action_that_an_update_starts(kind: str, name: str, text: str) -> None:
    step = expect_step(plan_subject(f"AWS::{kind}", {name: 1}, template={name: 2}))
    assert text in str(step)
