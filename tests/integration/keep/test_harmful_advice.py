"""No output advises a template change that does harm, such as replacing a database with an empty database."""

import json
import shlex
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import boto3
import pytest

from driftwarden.core.model import LiveResource
from tests.support.cli.runner import CliResult
from tests.support.cli.terminal import invoke_on_terminal
from tests.support.cloudformation.account import Account, run_scanner

__all__ = ["run_scanner"]

SECRET = "maple9Lantern4quay"
DB = {"Engine": "postgres", "DBInstanceClass": "db.t4g.small", "DBSubnetGroupName": "public"}
ZONED_DB = DB | {"AvailabilityZone": "us-east-1a"}
HOST = {"ImageId": "ami-1", "InstanceType": "t3.small"}
GROUP = {"GroupDescription": "web", "VpcId": "vpc-1"}
SSH = {"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22, "CidrIp": "0.0.0.0/0"}
TABLE = {
    "BillingMode": "PAY_PER_REQUEST",
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
}
INDEX = {"IndexName": "all", "KeySchema": TABLE["KeySchema"], "Projection": {"ProjectionType": "ALL"}}
THROUGHPUT = {"ReadCapacityUnits": 7, "WriteCapacityUnits": 3}
ENCRYPTION = {"EncryptionConfig": [{"Provider": {"KeyArn": "key"}, "Resources": ["secrets"]}]}
TASK = "arn:aws:ecs:us-east-1:123456789012:task-definition/shop:"


class App:
    """A CDK app's stack, in which someone has edited the resource `It`."""

    def __init__(self, account: Account) -> None:
        self.account = account
        self.live: dict[str, Any] = {}

    def deploy(self, kind: str, declared: Any, edit: Any, **others: tuple[str, str, Any]) -> None:
        self.stack = self.account.cfn.deploy("Shop", {"It": (f"AWS::{kind}", "it", declared), **others})
        self.stack.template["Resources"]["It"]["Metadata"] = {"aws:cdk:path": "Shop/It"}
        self.live = {name: row[2] for name, row in others.items()} | {"It": declared | edit}

    def change(self, properties: Any, **added: Any) -> Any:
        template = json.loads(json.dumps(self.stack.template))
        template["Resources"]["It"]["Properties"] |= properties
        template["Resources"] |= added
        return template

    def predeploy(self, template: Any, *options: str, replacement: str = "") -> CliResult:
        if replacement:
            self.stack.add_change_set("next", template, {"It": replacement})
            return self.account.run("predeploy", "Shop", "--change-set", "next", *options)
        Path("new.json").write_text(json.dumps(template))
        return self.account.run("predeploy", "new.json", "Shop", *options)

    def list_advice(self) -> list[str]:
        """Return the output of `keep`, and that of `predeploy` for a template that only adds a tag."""
        tagged = self.change({"Tags": [{"Key": "team", "Value": "shop"}]})
        return [" ".join(result.out.split()) for result in (self.keep(), self.predeploy(tagged))]

    def keep(self, *options: str) -> CliResult:
        return self.account.run("keep", "Shop", *options)


@pytest.fixture
def app(account: Account, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> App:
    app = App(account)
    scanner = "driftwarden.scan.resource.scanner"
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(f"{scanner}.run_read", lambda read: LiveResource(app.live[read.record.logical_id]))
    monkeypatch.setattr(f"{scanner}.find_parent_type", lambda _: None)
    return app


@pytest.mark.parametrize(
    ("kind", "declared", "edit", "replacement", "status", "verdict"),
    [
        ("RDS::DBInstance", DB, {"DBSubnetGroupName": "private"}, "", 1, "replacesResource"),
        ("RDS::DBInstance", DB, {"DBSubnetGroupName": "private"}, "Conditional", 1, "replacesResource"),
        ("RDS::DBInstance", DB, {"DBSubnetGroupName": "private"}, "False", 0, "adopted"),
        ("RDS::DBInstance", ZONED_DB, {"AvailabilityZone": "us-east-1b"}, "", 2, "mayReplaceResource"),
        ("RDS::DBInstance", DB, {"Engine": "mysql"}, "Conditional", 2, "mayReplaceResource"),
        ("RDS::DBInstance", DB, {"Engine": "mysql"}, "True", 1, "replacesResource"),
        ("RDS::DBInstance", DB, {"Engine": "mysql"}, "False", 0, "adopted"),
        ("RDS::DBInstance", DB, {"DBInstanceClass": "db.t4g.large"}, "Conditional", 0, "adopted"),
        ("RDS::DBInstance", DB, {"DBInstanceClass": "db.t4g.large"}, "True", 1, "replacesResource"),
        ("RDS::DBInstance", DB | {"MultiAZ": False}, {"MultiAZ": True}, "", 0, "adopted"),
        ("EC2::Instance", HOST, {"InstanceType": "t3.large"}, "Conditional", 0, "adopted"),
        ("EC2::Instance", HOST, {"InstanceType": "t3.large"}, "True", 1, "replacesResource"),
    ],
)
def test_adoption_that_replaces_the_resource_fails_at_any_threshold(
    app: App, *, kind: str, declared: Any, edit: Any, replacement: str, status: int, verdict: str
) -> None:
    app.deploy(kind, declared, edit)
    result = app.predeploy(app.change(edit), "--json", "--fail-on", "critical", replacement=replacement)
    (finding,) = json.loads(result.out)["stacks"][0]["findings"]
    assert (result.status, finding["verdict"]) == (status, verdict)


@pytest.mark.parametrize(
    ("kind", "declared", "edit", "replacement", "statuses"),
    [
        (
            "AutoScaling::AutoScalingGroup",
            {"LaunchTemplate": {"Version": "1"}},
            {"LaunchTemplate": {"Version": "2"}},
            "Conditional",
            [0, 0],
        ),
        ("SSM::Document", {"TargetType": "/"}, {"TargetType": "/AWS::EC2::Instance"}, "", [2, 0]),
        ("SSM::Document", {"TargetType": "/"}, {"TargetType": "/AWS::EC2::Instance"}, "True", [1, 1]),
        ("EC2::VPC", {"InstanceTenancy": "dedicated"}, {"InstanceTenancy": "default"}, "", [2, 2]),
    ],
)
def test_threshold_applies_to_a_possible_replacement_only_of_a_stateless_type(
    app: App, *, kind: str, declared: Any, edit: Any, replacement: str, statuses: list[int]
) -> None:
    app.deploy(kind, declared, edit)
    results = [
        app.predeploy(app.change(edit), "--fail-on", level, replacement=replacement)
        for level in ("low", "critical")
    ]
    assert [result.status for result in results] == statuses


@pytest.mark.parametrize(
    ("kind", "name", "status"),
    [
        ("DynamoDB::Table", "TableName", 1),
        ("Elasticsearch::Domain", "DomainName", 1),
        ("Timestream::Table", "TableName", 1),
        ("MWAA::Environment", "Name", 1),
        ("CloudWatch::Alarm", "AlarmName", 0),
    ],
)
def test_threshold_does_not_hide_that_data_is_deleted(app: App, kind: str, name: str, status: int) -> None:
    app.deploy(
        kind, {name: "it", "Tags": [{"Key": "team", "Value": "a"}]}, {"Tags": [{"Key": "team", "Value": "b"}]}
    )
    removed = app.predeploy({"Resources": {}}, "--fail-on", "critical")
    renamed = app.predeploy(app.change({name: "other"}), "--fail-on", "critical")
    updated = app.predeploy(app.change({"Tags": [{"Key": "team", "Value": "c"}]}), "--fail-on", "critical")
    assert (removed.status, renamed.status, updated.status) == (status, status, 0)
    assert (
        "first deploy the resource with `DeletionPolicy: Retain`" in " ".join(removed.out.split())
    ) == bool(status)

    app.stack.template["Resources"]["It"]["DeletionPolicy"] = "Retain"
    assert app.predeploy({"Resources": {}}, "--fail-on", "critical").status == 0


def test_ignored_edit_does_not_block_the_removal_of_its_resource(app: App) -> None:
    app.deploy("SQS::Queue", {"QueueName": "it"}, {"Tags": [{"Key": "CostCenter", "Value": "4711"}]})
    Path("rules.toml").write_text('[[ignore]]\nlogical_id = "It"\npath = "Tags"\nreason = "billing"\n')
    options = ("--fail-on", "critical")
    assert app.predeploy({"Resources": {}}, *options).status == 1
    assert app.predeploy({"Resources": {}}, *options, "--ignore-file", "rules.toml").status == 0


def test_ignored_edit_gets_no_advice_that_would_pass_a_replacement(app: App) -> None:
    app.deploy("DynamoDB::Table", TABLE | {"TableName": "it"}, {"TableClass": "STANDARD_INFREQUENT_ACCESS"})
    Path("rules.toml").write_text('[[ignore]]\nlogical_id = "It"\npath = "TableClass"\nreason = "cheaper"\n')
    result = app.predeploy(app.change({"TableName": "other"}), "--ignore-file", "rules.toml")
    text = " ".join(result.out.split())
    assert "any data in it is lost" in text and "undo the change that replaces the resource" in text
    assert "set TableClass" not in text


@pytest.mark.parametrize("change", [{"DBInstanceIdentifier": "other"}, {"DBSubnetGroupName": "private"}])
@pytest.mark.parametrize("policy", ["Retain", "Delete"])
def test_data_of_a_retained_resource_is_not_called_lost(app: App, change: Any, policy: str) -> None:
    app.deploy("RDS::DBInstance", DB | {"DBInstanceIdentifier": "it"}, {"DBSubnetGroupName": "private"})
    template = app.change(change)
    template["Resources"]["It"]["UpdateReplacePolicy"] = policy
    result = app.predeploy(template, "--fail-on", "critical")
    text = " ".join(result.out.split())
    assert result.status == 1
    assert ("data stays behind in the old resource" in text) is (policy == "Retain")
    assert ("loses any data" in text or "data in it is lost" in text) is (policy == "Delete")


@pytest.mark.parametrize(
    ("kind", "name", "status"), [("DynamoDB::Table", "TableName", 1), ("CloudWatch::Alarm", "AlarmName", 0)]
)
def test_declaring_the_live_value_does_not_hide_that_data_is_replaced(
    app: App, kind: str, name: str, status: int
) -> None:
    edit = {"Tags": [{"Key": "team", "Value": "b"}]}
    app.deploy(kind, {name: "it", "Tags": [{"Key": "team", "Value": "a"}]}, edit)
    advice = " ".join(app.predeploy(app.change({name: "other"})).out.split())
    assert ("undo the change that replaces the resource" in advice) == bool(status)
    assert app.predeploy(app.change(edit | {name: "other"}), "--fail-on", "critical").status == status
    assert app.predeploy(app.change(edit)).status == 0


@pytest.mark.parametrize(
    ("kind", "name", "values", "setting"),
    [
        (
            "OpenSearchService::Domain",
            "EngineVersion",
            ("OpenSearch_2.11", "OpenSearch_2.19"),
            "EnableVersionUpgrade",
        ),
        ("Elasticsearch::Domain", "ElasticsearchVersion", ("7.9", "7.10"), "EnableVersionUpgrade"),
        ("ElastiCache::ReplicationGroup", "NumNodeGroups", (2, 3), "UseOnlineResharding"),
    ],
)
def test_upgrade_replaces_the_resource_without_its_update_policy(
    app: App, kind: str, name: str, values: Any, setting: str
) -> None:
    app.deploy(kind, {name: values[0]}, {name: values[1]})
    step = f"first set `{setting}: true` in the resource's UpdatePolicy"
    for result in (app.keep(), app.account.run("explain", "Shop", "It")):
        assert step in " ".join(result.out.split())

    template = app.change({name: values[1]})
    template["Conditions"] = {"Always": {"Fn::Equals": ["a", "a"]}}
    for value, status in ((None, 1), ("false", 1), (True, 0), ({"Fn::If": ["Always", "true", "false"]}, 0)):
        if value:
            template["Resources"]["It"]["UpdatePolicy"] = {setting: value}
        for replacement in ("", "False"):
            result = app.predeploy(template, "--fail-on", "critical", replacement=replacement)
            assert (result.status, step in " ".join(result.out.split())) == (status, bool(status))


@pytest.mark.parametrize(
    ("variables", "status"), [({"A": "x"}, 0), ({"Fn::GetAtt": ["New", "Variables"]}, 1)]
)
def test_removed_variable_is_adopted_only_if_the_new_variables_are_known(
    app: App, variables: Any, status: int
) -> None:
    declared = {"Environment": {"Variables": {"A": "x", "B": "y"}}}
    app.deploy("Lambda::Function", declared, {"Environment": {"Variables": {"A": "x"}}})
    template = app.change({"Environment": {"Variables": variables}}, New={"Type": "Custom::Settings"})
    assert app.predeploy(template).status == status


def test_replacement_is_the_headline_and_has_no_value_to_paste(app: App) -> None:
    app.deploy("RDS::DBInstance", DB, {"DBSubnetGroupName": "private"})
    out = " ".join(app.predeploy(app.change({"DBSubnetGroupName": "private"})).out.split())
    assert "to keep: do not deploy this template yet. To keep the edit, accept the finding" in out
    assert 'follow the steps for a replacement in the guide "Keep a hotfix"' in out
    assert out.endswith("Keeping an edit replaces its resource (replaces the resource: 1)")


def test_reference_to_a_new_subnet_group_replaces_the_database_too(app: App) -> None:
    app.deploy("RDS::DBInstance", DB, {"DBSubnetGroupName": "private"})
    template = app.change({"DBSubnetGroupName": {"Ref": "New"}}, New={"Type": "AWS::RDS::DBSubnetGroup"})
    result = app.predeploy(template, "--fail-on", "critical")
    assert (result.status, "REPLACES THE RESOURCE: It:DBSubnetGroupName" in result.out) == (1, True)


@pytest.mark.parametrize(
    ("kind", "declared", "edit", "warning"),
    [
        ("RDS::DBInstance", DB, {"DBSubnetGroupName": "private"}, "would replace the resource"),
        ("EC2::SecurityGroup", GROUP, {"SecurityGroupEgress": [SSH]}, "removes its default elements"),
        ("Logs::LogGroup", {"RetentionInDays": 14}, {"RetentionInDays": 15}, "violates `enum`"),
    ],
)
def test_unsafe_value_is_not_advised(app: App, kind: str, declared: Any, edit: Any, warning: str) -> None:
    app.deploy(kind, declared, edit)
    for advice in app.list_advice():
        assert warning in advice
        assert not any(phrase in advice for phrase in (" to: ", "declare this element"))


@pytest.mark.parametrize(
    ("kind", "declared", "edit", "warning"),
    [
        ("RDS::DBInstance", DB, {"Engine": "mysql"}, "It:Engine: Changing this property in the template can"),
        ("DynamoDB::Table", TABLE, {"GlobalSecondaryIndexes": [INDEX]}, "can fail, because the index exists"),
        (
            "DynamoDB::Table",
            TABLE,
            {"BillingMode": "PROVISIONED", "ProvisionedThroughput": THROUGHPUT},
            f"Together with It:BillingMode, set ProvisionedThroughput to {json.dumps(THROUGHPUT)}.",
        ),
    ],
)
def test_advice_has_the_warnings_of_a_patch(
    app: App, kind: str, declared: Any, edit: Any, warning: str
) -> None:
    app.deploy(kind, declared, edit)
    assert [warning in advice for advice in app.list_advice()] == [True, True]
    assert app.keep().status == 0


def test_literal_is_not_advised_in_place_of_a_reference(app: App) -> None:
    task = ("AWS::ECS::TaskDefinition", f"{TASK}6", {"Family": "shop"})
    app.deploy("ECS::Service", {"TaskDefinition": {"Ref": "Task"}}, {"TaskDefinition": f"{TASK}7"}, Task=task)
    for advice in app.list_advice():
        assert "A hard-coded value would replace the reference to Task" in advice
        assert "set TaskDefinition" not in advice


def test_literal_is_not_advised_in_place_of_a_dynamic_reference(app: App) -> None:
    boto3.client("ssm").put_parameter(Name="delay", Value="5", Type="String")
    app.deploy("SQS::Queue", {"DelaySeconds": "{{resolve:ssm:delay}}"}, {"DelaySeconds": 9})
    app.stack.rows["It"]["LastUpdatedTimestamp"] = datetime.now(UTC) + timedelta(minutes=5)
    for advice in app.list_advice():
        assert "set DelaySeconds" not in advice
        assert "dynamic reference" in advice


def test_value_that_may_depend_on_a_refused_value_is_refused(app: App) -> None:
    app.deploy("RDS::DBInstance", DB, {"DBSubnetGroupName": "private", "DBInstanceClass": "db.t4g.large"})
    assert "may depend on DBSubnetGroupName, which is not kept" in app.list_advice()[0]


def test_variable_that_may_be_a_credential_is_not_advised(app: App) -> None:
    declared = {"Environment": {"Variables": {"A": "x"}}}
    app.deploy("Lambda::Function", declared, {"Environment": {"Variables": {"A": "x", "B": SECRET}}})
    result = app.keep()
    assert (result.status, SECRET in result.out + result.err) == (2, False)


def test_secret_in_another_edit_stays_out_of_the_warnings(app: App) -> None:
    variables = {"Environment": {"Variables": {"DB_PASSWORD": SECRET}}}
    app.deploy("Lambda::Function", {"Timeout": 3}, {"Timeout": 9, **variables})
    assert SECRET not in " ".join(app.list_advice())


def test_critical_edit_gets_a_search_for_its_author_instead_of_a_value(app: App) -> None:
    app.deploy("EC2::SecurityGroup", GROUP, {"SecurityGroupIngress": [SSH]})
    result = app.predeploy(app.change({"Tags": [{"Key": "team", "Value": "shop"}]}), "--json")
    (finding,) = json.loads(result.out)["stacks"][0]["findings"]
    text, command, _ = finding["keep"].pop("advice").split("`")
    assert finding["keep"] == {}
    assert (
        text == "this edit is critical (admin port open to the internet). First find out who made it, with "
    )
    assert "0.0.0.0/0" in app.account.run(*shlex.split(command)[1:]).out


@pytest.mark.parametrize(
    ("kind", "declared", "edit", "warning"),
    [
        ("RDS::DBInstance", DB, {"DBSubnetGroupName": "private"}, "would replace the resource"),
        ("RDS::DBInstance", DB, {"Engine": "mysql"}, "can replace the resource"),
        ("EC2::SecurityGroup", GROUP, {"SecurityGroupEgress": [SSH]}, "removes its default elements"),
    ],
)
def test_explain_warns_instead_of_advising_a_template_change(
    app: App, kind: str, declared: Any, edit: Any, warning: str
) -> None:
    app.deploy(kind, declared, edit)
    out = " ".join(app.account.run("explain", "Shop", "It").out.split())
    assert (warning in out, "update the template" in out) == (True, False)


def test_values_that_are_valid_only_together_are_advised_together(app: App) -> None:
    app.deploy("CloudWatch::Alarm", {"Statistic": "Sum"}, {})
    app.live["It"] = {"ExtendedStatistic": "p99"}
    result = app.keep()
    assert (result.status, "remove Statistic" in result.out, '"p99"' in result.out) == (0, True, True)


@pytest.mark.parametrize("before", [{}, {"EncryptionConfig": []}])
@pytest.mark.parametrize(("replacement", "status"), [("", 1), ("True", 1), ("False", 0)])
def test_adoption_of_an_added_create_only_value_fails_at_any_threshold(
    app: App, run_scanner: Callable[[], Any], before: Any, replacement: str, status: int
) -> None:
    app.deploy("EKS::Cluster", {"Name": "it"}, before)
    run_scanner()
    app.live["It"] |= ENCRYPTION
    result = app.predeploy(app.change(ENCRYPTION), "--json", "--fail-on", "critical", replacement=replacement)
    (finding,) = json.loads(result.out)["stacks"][0]["findings"]
    assert (result.status, finding["verdict"]) == (status, "replacesResource" if status else "adopted")


def test_template_that_may_replace_the_resource_gets_no_value_to_paste(app: App) -> None:
    app.deploy("RDS::DBInstance", DB, {"Engine": "mysql"})
    result = app.predeploy(app.change({"Engine": "mysql"}), "--json")
    (finding,) = json.loads(result.out)["stacks"][0]["findings"]
    assert finding["keep"].pop("advice").startswith("do not deploy this template yet. Unless the property's")
    assert finding["keep"] == {}


def test_critical_edit_that_replaces_the_resource_gets_a_search_for_its_author(app: App) -> None:
    app.deploy("RDS::DBCluster", {"PubliclyAccessible": False}, {"PubliclyAccessible": True})
    result = app.predeploy(app.change({"PubliclyAccessible": True}), "--json")
    (finding,) = json.loads(result.out)["stacks"][0]["findings"]
    assert (result.status, finding["verdict"]) == (1, "replacesResource")
    assert "First find out who made it" in finding["keep"]["advice"]


@pytest.mark.parametrize(
    ("kind", "declared", "edit", "warning", "can_keep"),
    [
        ("RDS::DBInstance", DB, {"DBSubnetGroupName": "private"}, "would replace the resource", False),
        ("RDS::DBInstance", DB, {"Engine": "mysql"}, "can replace the resource", True),
        ("EC2::VPC", {"InstanceTenancy": "default"}, {"InstanceTenancy": "dedicated"}, "can replace", True),
        ("EC2::SecurityGroup", GROUP, {"SecurityGroupEgress": [SSH]}, "removes its default elements", True),
    ],
)
def test_interactive_mode_warns_once_before_it_asks(
    app: App, *, kind: str, declared: Any, edit: Any, warning: str, can_keep: bool
) -> None:
    app.deploy(kind, declared, edit)
    out = " ".join(invoke_on_terminal(["drift", "Shop", "--interactive"], ["q"]).out.split())
    assert (out.partition("[q]uit")[0].count(warning), "[k]eep" in out) == (1, can_keep)


def test_check_of_a_change_set_does_not_say_that_it_found_no_stack(app: App) -> None:
    app.deploy("SQS::Queue", {"DelaySeconds": 1}, {"DelaySeconds": 9})
    result = app.predeploy(app.change({"DelaySeconds": 9}), replacement="False")
    assert (result.status, "0 stacks" in result.output) == (0, False)


def test_released_version_and_canary_weights_are_not_pinned(app: App) -> None:
    alias = {
        "Name": "live",
        "FunctionName": "worker",
        "FunctionVersion": {"Fn::GetAtt": ["Current", "Version"]},
    }
    version = ("AWS::Lambda::Version", "arn:aws:lambda:us-east-1:123456789012:function:worker:1", {})
    app.deploy("Lambda::Alias", alias, {"FunctionVersion": "2"}, Current=version)
    for advice in app.list_advice():
        assert ("would stop all later releases" in advice, "set FunctionVersion" in advice) == (True, False)

    weights = {"AdditionalVersionWeights": [{"FunctionVersion": "2", "FunctionWeight": 0.1}]}
    app.deploy("Lambda::Alias", alias, {"FunctionVersion": "1", "RoutingConfig": weights}, Current=version)
    for advice in app.list_advice():
        assert ("a release in progress" in advice, "set RoutingConfig" in advice) == (True, False)


@pytest.mark.parametrize(
    ("declared", "is_kept"),
    [
        ({"TaskDefinition": "shop"}, False),
        ({"TaskDefinition": f"{TASK}1", "DeploymentController": {"Type": "CODE_DEPLOY"}}, False),
        ({"TaskDefinition": f"{TASK}1"}, True),
    ],
)
def test_revision_is_kept_only_if_the_stack_releases_it(app: App, declared: Any, *, is_kept: bool) -> None:
    task = ("AWS::ECS::TaskDefinition", f"{TASK}1", {"Family": "shop"})
    app.deploy("ECS::Service", declared, {"TaskDefinition": f"{TASK}2"}, Task=task)
    kept, checked = app.list_advice()
    assert ("set TaskDefinition" in kept, "set TaskDefinition" in checked) == (is_kept, is_kept)
    assert ("released outside the stack" in kept) is not is_kept


def test_version_that_the_template_already_pins_can_be_kept(app: App) -> None:
    app.deploy("Lambda::Alias", {"Name": "live", "FunctionVersion": "1"}, {"FunctionVersion": "2"})
    assert all("set FunctionVersion" in advice for advice in app.list_advice())


@pytest.mark.parametrize("is_also_edited", [False, True])
def test_green_target_group_is_not_pinned(app: App, *, is_also_edited: bool) -> None:
    def forward(name: str) -> dict[str, str]:
        arn = f"arn:aws:elasticloadbalancing:us-east-1:123456789012:targetgroup/{name}/1"
        return {"Type": "forward", "TargetGroupArn": arn}

    pair = {
        "TargetGroups": [{"Name": "blue"}, {"Name": "green"}],
        "ProdTrafficRoute": {"ListenerArns": ["it"]},
    }
    group = (
        "AWS::CodeDeploy::DeploymentGroup",
        "web",
        {"LoadBalancerInfo": {"TargetGroupPairInfoList": [pair]}},
    )
    live = [forward("green")]
    if is_also_edited:
        live.insert(
            0, {"Type": "authenticate-cognito", "AuthenticateCognitoConfig": {"UserPoolDomain": "shop"}}
        )
    declared = {"Port": 80, "DefaultActions": [forward("blue")]}
    app.deploy("ElasticLoadBalancingV2::Listener", declared, {"DefaultActions": live}, Releases=group)
    findings = app.predeploy(app.change({"Port": 8080}), "--json").reports["stacks"][0]["findings"]
    advice = [finding["keep"] for finding in findings]
    assert advice
    assert "green" not in json.dumps(advice)
