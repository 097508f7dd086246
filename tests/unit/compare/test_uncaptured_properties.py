"""Live values that the baseline does not contain."""

from collections.abc import Callable
from typing import Any, ClassVar

import pytest

from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT, ResourceState
from driftwarden.properties.rules.context import ComparisonResult

Diff = Callable[..., ComparisonResult]
MakeSibling = Callable[..., ResourceState]


ADMIN = ["arn:aws:iam::aws:policy/AdministratorAccess"]


@pytest.mark.parametrize("captured", [[], {}, None])
def test_value_in_property_captured_empty_is_undeclared(diff: Diff, captured: Any) -> None:
    result = diff(
        "AWS::IAM::Role", {}, {"ManagedPolicyArns": ADMIN}, observed={"ManagedPolicyArns": captured}
    )
    assert result.changes == ()
    assert result.undeclared == (Difference(path=("ManagedPolicyArns",), expected=captured, live=ADMIN),)


def test_value_in_declared_empty_list_is_drift(diff: Diff) -> None:
    observed: dict[str, Any] = {"ManagedPolicyArns": []}
    result = diff("AWS::IAM::Role", observed, {"ManagedPolicyArns": ADMIN}, observed=observed)
    assert result.changes
    assert result.undeclared == ()


def test_change_to_captured_undeclared_property_is_drift(diff: Diff) -> None:
    for before in ("", "text", 0, False):
        observed = {"Description": before}
        assert diff("AWS::IAM::Role", {}, {"Description": "edited"}, observed=observed).changes


def test_empty_values_are_not_reported(diff: Diff) -> None:
    nothing: tuple[dict[str, Any], ...] = ({}, {"ManagedPolicyArns": []}, {"ManagedPolicyArns": None})
    for live in nothing:
        result = diff("AWS::IAM::Role", {}, live, observed={"ManagedPolicyArns": []})
        assert result.undeclared == ()


def test_new_tags_and_policies_are_undeclared(diff: Diff) -> None:
    tags, policy = [{"Key": "edited-by", "Value": "console"}], {"Statement": [{"Effect": "Allow"}]}
    result = diff(
        "AWS::Events::EventBus", {}, {"Name": "bus", "Tags": tags, "Policy": policy}, observed={"Name": "bus"}
    )
    assert result.changes == ()
    assert {change.path for change in result.undeclared} == {("Tags",), ("Policy",)}
    assert all(change.expected is ABSENT for change in result.undeclared)


def test_other_uncaptured_properties_are_ignored(diff: Diff) -> None:
    logging = {"IncludeDetail": "NONE", "Level": "OFF"}
    live = {"Name": "bus", "LogConfig": logging, "Tags": [{"Key": "aws:x", "Value": "y"}]}
    assert diff("AWS::Events::EventBus", {}, live, observed={"Name": "bus"}).undeclared == ()


def test_policy_set_by_sibling_is_ignored(diff: Diff, make_sibling: MakeSibling) -> None:
    owner = make_sibling("AWS::Events::EventBusPolicy", properties={"EventBusName": "subject"})
    live = {"Name": "bus", "Policy": {"Statement": [{"Effect": "Allow"}]}}
    context = {"observed": {"Name": "bus"}, "neighbours": (owner,)}
    assert diff("AWS::Events::EventBus", {}, live, **context).undeclared == ()


class TestTemplateBaseline:
    """Without a capture, only values that cannot be AWS defaults are reported."""

    @pytest.mark.parametrize(
        ("kind", "live"),
        [
            ("AWS::IAM::Role", {"ManagedPolicyArns": ADMIN}),
            (
                "AWS::EC2::SecurityGroup",
                {"SecurityGroupIngress": [{"CidrIp": "0.0.0.0/0", "IpProtocol": "-1"}]},
            ),
            ("AWS::SQS::Queue", {"Tags": [{"Key": "edited-by", "Value": "console"}]}),
            ("AWS::Lambda::Function", {"Environment": {"Variables": {"TOKEN": "t"}}}),
            ("AWS::SQS::Queue", {"VisibilityTimeout": 77}),
            ("AWS::S3::Bucket", {"VersioningConfiguration": {"Status": "Enabled"}}),
            ("AWS::DynamoDB::Table", {"TimeToLiveSpecification": {"Enabled": True, "AttributeName": "t"}}),
            ("AWS::Pipes::Pipe", {"DesiredState": "STOPPED"}),
        ],
    )
    def test_user_added_value_is_undeclared(self, diff: Diff, kind: str, live: Any) -> None:
        result = diff(kind, {}, live)
        assert result.changes == ()
        assert [(change.path, change.expected) for change in result.undeclared] == [((*live,), ABSENT)]

    @pytest.mark.parametrize(
        ("kind", "live"),
        [
            ("AWS::IAM::Role", {"ManagedPolicyArns": [], "Path": "/", "Description": ""}),
            ("AWS::SQS::Queue", {"VisibilityTimeout": "30", "SqsManagedSseEnabled": True}),
            ("AWS::Lambda::Function", {"Environment": {"Variables": {}}, "RecursiveLoop": "Terminate"}),
            ("AWS::KMS::Key", {"KeyPolicy": {"Statement": [{"Effect": "Allow", "Action": "kms:*"}]}}),
            (
                "AWS::S3::Bucket",
                {"CorsConfiguration": {"CorsRules": []}, "Tags": [{"Key": "aws:x", "Value": "y"}]},
            ),
            ("AWS::Batch::JobDefinition", {"PropagateTags": False}),
            ("AWS::Pipes::Pipe", {"DesiredState": "RUNNING"}),
            ("AWS::EC2::TransitGateway", {"EncryptionSupport": {"State": "disabled"}}),
        ],
    )
    def test_aws_default_is_ignored(self, diff: Diff, kind: str, live: Any) -> None:
        assert diff(kind, {}, live).undeclared == ()

    def test_added_variable_is_reported_at_its_own_path(self, diff: Diff) -> None:
        declared = {"Environment": {"Variables": {"MODE": "live"}}}
        live = {"Environment": {"Variables": {"MODE": "live", "EXTRA": "1"}}}
        result = diff("AWS::Lambda::Function", declared, live)
        assert result.changes == ()
        assert result.undeclared == (Difference(path=("Environment", "Variables", "EXTRA"), live="1"),)

    NETWORK: ClassVar[dict[str, Any]] = {"Subnets": ["subnet-1"], "SecurityGroups": ["sg-1"]}

    @pytest.mark.parametrize(
        ("kind", "template", "live", "path"),
        [
            ("AWS::CloudWatch::Alarm", {}, {"ActionsEnabled": False}, ("ActionsEnabled",)),
            (
                "AWS::ECS::Service",
                {"NetworkConfiguration": {"AwsvpcConfiguration": NETWORK}},
                {"NetworkConfiguration": {"AwsvpcConfiguration": {**NETWORK, "AssignPublicIp": "ENABLED"}}},
                ("NetworkConfiguration", "AwsvpcConfiguration", "AssignPublicIp"),
            ),
            (
                "AWS::CloudFront::Distribution",
                {"DistributionConfig": {"Enabled": True}},
                {"DistributionConfig": {"Enabled": True, "WebACLId": "arn:aws:wafv2:::acl"}},
                ("DistributionConfig", "WebACLId"),
            ),
            ("AWS::ECS::Service", {}, {"EnableExecuteCommand": True}, ("EnableExecuteCommand",)),
            ("AWS::Lambda::Function", {}, {"TracingConfig": {"Mode": "Active"}}, ("TracingConfig", "Mode")),
        ],
    )
    def test_nested_non_default_value_is_undeclared(
        self, diff: Diff, kind: str, template: Any, live: Any, path: tuple[str, ...]
    ) -> None:
        result = diff(kind, template, live)
        assert result.changes == ()
        assert [(change.path, change.expected) for change in result.undeclared] == [(path, ABSENT)]

    @pytest.mark.parametrize(
        ("kind", "template", "live"),
        [
            ("AWS::CloudWatch::Alarm", {}, {"ActionsEnabled": True, "TreatMissingData": "missing"}),
            (
                "AWS::ECS::Service",
                {"NetworkConfiguration": {"AwsvpcConfiguration": NETWORK}},
                {"NetworkConfiguration": {"AwsvpcConfiguration": {**NETWORK, "AssignPublicIp": "DISABLED"}}},
            ),
            (
                "AWS::CloudFront::Distribution",
                {"DistributionConfig": {"Enabled": True}},
                {"DistributionConfig": {"Enabled": True, "WebACLId": "", "HttpVersion": "http2"}},
            ),
            ("AWS::SQS::Queue", {}, {"MaximumMessageSize": 1048576, "MessageRetentionPeriod": "345600"}),
            ("AWS::Lambda::Function", {}, {"TracingConfig": {"Mode": "PassThrough"}}),
            ("AWS::IoT::RoleAlias", {}, {"CredentialDurationSeconds": 3600}),
            # Only the schema has that default, so another value proves no edit.
            ("AWS::IoT::RoleAlias", {}, {"CredentialDurationSeconds": 43200}),
        ],
    )
    def test_nested_default_is_ignored(self, diff: Diff, kind: str, template: Any, live: Any) -> None:
        result = diff(kind, template, live)
        assert (result.changes, result.undeclared) == ((), ())

    def test_undeclared_element_field_is_reported_at_the_list(self, diff: Diff) -> None:
        def task(**extra: Any) -> dict[str, Any]:
            ports = [{"ContainerPort": 80, **extra}]
            return {"ContainerDefinitions": [{"Name": "api", "Image": "i", "PortMappings": ports}]}

        kind, path = "AWS::ECS::TaskDefinition", ("ContainerDefinitions",)
        assert diff(kind, task(), task(Protocol="tcp")).undeclared == ()
        result = diff(kind, task(), task(Protocol="udp"))
        assert result.changes == ()
        assert [change.path for change in result.undeclared] == [path]


class TestDeclaredButNotCaptured:
    """Properties missing from the observed baseline are compared with the template."""

    def test_difference_from_template_is_drift(self, diff: Diff) -> None:
        template = {"VpcId": "vpc-1", "Tags": [{"Key": "Name", "Value": "private"}]}
        captured = {"VpcId": "vpc-1"}
        same = diff("AWS::EC2::RouteTable", template, template, observed=captured)
        assert (same.changes, same.undeclared) == ((), ())
        for tags in ([*template["Tags"], {"Key": "edited-by", "Value": "console"}], [], None):
            edited = {**template, "Tags": tags}
            result = diff("AWS::EC2::RouteTable", template, edited, observed=captured)
            assert result.changes == (Difference(path=("Tags",), expected=template["Tags"], live=tags),)
            assert result.undeclared == ()

    def test_template_normalization_applies(self, diff: Diff) -> None:
        template = {"Role": "crawler", "Name": "lake"}
        arn = "arn:aws:iam::111122223333:role/{}"
        for name, drifted in (("crawler", False), ("other", True)):
            live = {"Name": "lake", "Role": arn.format(name)}
            result = diff("AWS::Glue::Crawler", template, live, observed={"Name": "lake"})
            assert bool(result.changes) is drifted

    def test_shortened_retention_is_drift(self, diff: Diff) -> None:
        kind, captured = "AWS::RDS::DBInstance", {"Engine": "postgres"}
        template = {**captured, "BackupRetentionPeriod": 7}
        for days, drifted in ((7, False), ("7", False), (0, True)):
            result = diff(kind, template, {**captured, "BackupRetentionPeriod": days}, observed=captured)
            assert bool(result.changes) is drifted
            assert result.undeclared == ()

    def test_unreturned_property_is_not_drift(self, diff: Diff) -> None:
        template = {"Engine": "postgres", "BackupRetentionPeriod": 7}
        live = {"Engine": "postgres"}
        assert diff("AWS::RDS::DBInstance", template, live, observed=live).changes == ()

    def test_nested_field_is_compared_with_template(self, diff: Diff) -> None:
        def service(**network: Any) -> dict[str, Any]:
            return {"NetworkConfiguration": {"AwsvpcConfiguration": {"Subnets": ["subnet-1"], **network}}}

        kind, template, captured = "AWS::ECS::Service", service(AssignPublicIp="DISABLED"), service()
        assert diff(kind, template, template, observed=captured).changes == ()
        path = ("NetworkConfiguration", "AwsvpcConfiguration", "AssignPublicIp")
        opened = diff(kind, template, service(AssignPublicIp="ENABLED"), observed=captured)
        assert opened.changes == (Difference(path=path, expected="DISABLED", live="ENABLED"),)
        undeclared = diff(kind, captured, service(AssignPublicIp="ENABLED"), observed=captured)
        assert undeclared.changes == (Difference(path=path, live="ENABLED"),)

    def test_element_field_is_compared_with_template(self, diff: Diff) -> None:
        def task(**extra: Any) -> dict[str, Any]:
            return {"ContainerDefinitions": [{"Name": "api", "Image": "i", **extra}]}

        kind, template, captured = "AWS::ECS::TaskDefinition", task(User="1000"), task()
        assert diff(kind, template, template, observed=captured).changes == ()
        for live in (task(User="0"), task(User="1000", Privileged=True)):
            assert diff(kind, template, live, observed=captured).changes

    def test_field_declared_on_another_element_is_drift(self, diff: Diff) -> None:
        def tasks(sidecar: dict[str, Any], app: dict[str, Any]) -> dict[str, Any]:
            containers = {"Name": "sidecar", "Image": "s", **sidecar}, {"Name": "app", "Image": "a", **app}
            return {"ContainerDefinitions": list(containers)}

        kind, privileged = "AWS::ECS::TaskDefinition", {"Privileged": True}
        template, captured = tasks({}, privileged), tasks({}, {})
        assert diff(kind, template, template, observed=captured).changes == ()
        assert diff(kind, template, tasks(privileged, privileged), observed=captured).changes

        def group(https: dict[str, Any], order: int = 1) -> dict[str, Any]:
            rule = {"IpProtocol": "tcp", "FromPort": 443, "ToPort": 443, "CidrIp": "0.0.0.0/0"}
            ssh = {"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22, "CidrIp": "198.51.100.0/24"}
            return {"SecurityGroupIngress": [{**rule, **https}, {**ssh, "Description": "office"}][::order]}

        described = group({"Description": "office"})
        assert diff("AWS::EC2::SecurityGroup", group({}), described, observed=group({})).changes
        for order in (1, -1):
            result = diff("AWS::EC2::SecurityGroup", group({}, order), group({}), observed=group({}))
            assert result.changes == ()

    def test_ambiguous_elements_are_matched_by_index(self, diff: Diff) -> None:
        def rules(*texts: str) -> dict[str, Any]:
            rule = {"IpProtocol": "tcp", "FromPort": 443, "ToPort": 443, "CidrIp": "192.0.2.0/24"}
            named = [{**rule, **({"Description": text} if text else {})} for text in texts]
            return {"SecurityGroupIngress": named}

        kind, captured, template = "AWS::EC2::SecurityGroup", rules("", ""), rules("old", "new")
        assert diff(kind, template, template, observed=captured).changes == ()
        assert diff(kind, template, rules("old", "old"), observed=captured).changes

    def test_added_map_entry_with_duplicate_value_is_drift(self, diff: Diff) -> None:
        def function(**variables: str) -> dict[str, Any]:
            return {"Environment": {"Variables": variables}}

        template = function(LOG="debug")
        result = diff(
            "AWS::Lambda::Function", template, function(LOG="debug", TRACE="debug"), observed=template
        )
        assert result.changes == (Difference(path=("Environment", "Variables", "TRACE"), live="debug"),)

    def test_reference_is_skipped_and_other_fields_are_compared(self, diff: Diff) -> None:
        for text in ("{{resolve:secretsmanager:db:SecretString:user}}", "***"):
            template = {"Settings": [{"Name": "user", "Value": text}]}
            for name, drifted in (("user", False), ("other", True)):
                live = {"Other": 1, "Settings": [{"Name": name, "Value": "admin"}]}
                result = diff("AWS::Unheard::Of", template, live, observed={"Other": 1})
                assert bool(result.changes) is drifted
                assert result.undeclared == ()


def test_sibling_policy_attached_by_role_name_is_ignored(diff: Diff, make_sibling: MakeSibling) -> None:
    owner = make_sibling("AWS::IAM::Policy", properties={"PolicyName": "p", "Roles": ["runner"]})
    template = {"RoleName": "runner"}
    for name, is_reported in (("p", False), ("rogue", True)):
        live = {**template, "Policies": [{"PolicyName": name}]}
        result = diff(
            "AWS::IAM::Role", template, live, observed={**template, "Policies": []}, neighbours=(owner,)
        )
        assert bool(result.undeclared) is is_reported
