"""A request for a stack keeps what responders closed, and still undoes ordinary edits."""

import json
from typing import Any

import pytest

from driftwarden.core.selector import SELECT_ALL
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.gate.plan_limits import limit_plan
from driftwarden.remediation.model.plan import PlanContent, PlanScope, RefusalKind
from driftwarden.remediation.plan.planner import plan_resource, plan_stack
from driftwarden.remediation.plan.risks import list_plan_warnings
from driftwarden.remediation.text.edits import describe_effects
from driftwarden.remediation.text.plans import render_revert_plan
from driftwarden.remediation.write.sender import LiveSender
from driftwarden.remediation.write.update import UpdateContext
from driftwarden.remediation.write.writes import apply_update
from driftwarden.reports.stack_commands import StackCommands
from tests.support.reverts.offline import Case, plan_findings, scan, scan_case
from tests.support.reverts.stubs import CLIENTS, NO_DELAYS, Requests
from tests.support.scanners import make_record

MANAGED = "arn:aws:iam::aws:policy/"
ROLE = "arn:aws:iam::111122223333:role/"
QUEUE = "arn:aws:sqs:eu-west-1:111122223333:"
WHOLE_STACK = PlanScope(removals=True)


def policy(*statements: Any) -> dict[str, Any]:
    return {"Version": "2012-10-17", "Statement": list(statements)}


def allow(action: Any, **fields: Any) -> dict[str, Any]:
    return {"Effect": "Allow", "Action": action, "Resource": "*", **fields}


def inline(name: str, action: Any) -> dict[str, Any]:
    return {"PolicyName": name, "PolicyDocument": policy(allow(action))}


def rule(port: int, cidr: str = "0.0.0.0/0") -> dict[str, Any]:
    return {"IpProtocol": "tcp", "FromPort": port, "ToPort": port, "CidrIp": cidr}


def trust(*names: str, **fields: Any) -> dict[str, Any]:
    return policy(allow("sts:AssumeRole", Principal={"AWS": [ROLE + name for name in names]}, **fields))


def rate_rule(limit: int) -> list[Any]:
    statement = {"RateBasedStatement": {"Limit": limit, "AggregateKeyType": "IP"}}
    return [{"Name": "rate", "Priority": 1, "Action": {"Block": {}}, "Statement": statement}]


def origins(header: str) -> list[Any]:
    return [{"Id": "a", "OriginCustomHeaders": [{"HeaderName": "x-o", "HeaderValue": header}]}]


def replication(status: str) -> list[Any]:
    return [{"Status": status, "Destination": {"Bucket": "arn:aws:s3:::b"}}]


VARIABLES = "Environment.Variables"
CONTAINMENT: dict[str, Case] = {
    "principal distrusted": ("IAM::Role", "AssumeRolePolicyDocument", trust("a", "b"), trust("a")),
    "MFA required": (
        "IAM::Role",
        "AssumeRolePolicyDocument",
        trust("a"),
        trust("a", Condition={"Bool": {"aws:MultiFactorAuthPresent": "true"}}),
    ),
    "inline policy replaced": ("IAM::Role", "Policies", [inline("app", "s3:*")], [inline("safe", "s3:Get*")]),
    "inline policy renamed": ("IAM::Role", "Policies", [inline("app", "s3:*")], [inline("new", "s3:*")]),
    "boundary replaced": (
        "IAM::Role",
        "PermissionsBoundary",
        MANAGED + "PowerUserAccess",
        MANAGED + "Billing",
    ),
    "user moved to a group": ("IAM::User", "Groups", ["admins"], ["on-hold"]),
    "audience removed": ("IAM::OIDCProvider", "ClientIdList", ["sts", "ci"], ["sts"]),
    "key user removed": ("KMS::Key", "KeyPolicy", trust("a", "b"), trust("a")),
    "alias given a new key": ("KMS::Alias", "TargetKeyId", "old", "new"),
    "range narrowed": ("EC2::SecurityGroup", "SecurityGroupIngress", [rule(22)], [rule(22, "10.0.0.0/8")]),
    "route sent to a firewall": ("EC2::Route", "NatGatewayId", "nat-0a1b", "nat-0c2d"),
    "prefix removed": (
        "EC2::PrefixList",
        "Entries",
        [{"Cidr": "10.0.0.0/8"}, {"Cidr": "192.0.2.0/24"}],
        [{"Cidr": "10.0.0.0/8"}],
    ),
    "database isolated": ("RDS::DBInstance", "VPCSecurityGroups", ["sg-0a1b"], ["sg-0c2d"]),
    "function left its VPC": (
        "Lambda::Function",
        "VpcConfig",
        {"SubnetIds": ["subnet-0a1b"], "SecurityGroupIds": ["sg-0a1b"]},
        None,
    ),
    "layer removed": ("Lambda::Function", "Layers", ["arn:aws:lambda:eu-west-1:111122223333:layer:a:1"], []),
    "webhook rotated": (
        "Lambda::Function",
        VARIABLES,
        {"HOOK": "https://a.example/T1"},
        {"HOOK": "https://a.example/T2"},
    ),
    "passphrase rotated": (
        "Lambda::Function",
        VARIABLES,
        {"SIGNING_PHRASE": "sunshine"},
        {"SIGNING_PHRASE": "x"},
    ),
    "kill switch added": ("Lambda::Function", VARIABLES, {"A": "b"}, {"A": "b", "DISABLE_UPLOADS": "true"}),
    "concurrency limited": ("Lambda::Function", "ReservedConcurrentExecutions", None, 1),
    "parameter rotated": ("SSM::Parameter", "Value", "old-password", "new-password"),
    "origin header rotated": (
        "CloudFront::Distribution",
        "DistributionConfig.Origins",
        origins("alpha"),
        origins("beta"),
    ),
    "countries blocked": (
        "CloudFront::Distribution",
        "DistributionConfig.Restrictions.GeoRestriction",
        {"RestrictionType": "none"},
        {"RestrictionType": "blacklist", "Locations": ["AQ"]},
    ),
    "rate rule lowered": ("WAFv2::WebACL", "Rules", rate_rule(2000), rate_rule(100)),
    "listener answers 503": (
        "ElasticLoadBalancingV2::Listener",
        "DefaultActions",
        [{"Type": "forward", "TargetGroupArn": "arn:aws:elasticloadbalancing:::targetgroup/a"}],
        [{"Type": "fixed-response", "FixedResponseConfig": {"StatusCode": "503"}}],
    ),
    "target deregistered": (
        "ElasticLoadBalancingV2::TargetGroup",
        "Targets",
        [{"Id": "i-0a1b"}, {"Id": "i-0c2d"}],
        [{"Id": "i-0a1b"}],
    ),
    "scopes required": ("ApiGatewayV2::Route", "AuthorizationScopes", None, ["admin"]),
    "authorizer cache off": ("ApiGateway::Authorizer", "AuthorizerResultTtlInSeconds", 300, 0),
    "quota lowered": ("ApiGateway::UsagePlan", "Quota.Limit", 5000, 1),
    "tokens shortened": ("Cognito::UserPoolClient", "RefreshTokenValidity", 30, 1),
    "launches suspended": (
        "ApplicationAutoScaling::ScalableTarget",
        "SuspendedState.DynamicScalingOutSuspended",
        False,
        True,
    ),
    "node group emptied": ("EKS::Nodegroup", "ScalingConfig.MaxSize", 4, 0),
    "replication stopped": (
        "S3::Bucket",
        "ReplicationConfiguration.Rules",
        replication("Enabled"),
        replication("Disabled"),
    ),
    "stream turned off": ("DynamoDB::Table", "StreamSpecification", {"StreamViewType": "NEW_IMAGE"}, None),
    "stage rolled back": ("ApiGateway::Stage", "DeploymentId", "abcdef", "ghijkl"),
    "read-only mode": ("Lambda::Function", VARIABLES, {"READ_ONLY": "false"}, {"READ_ONLY": "true"}),
    "workgroup disabled": ("Athena::WorkGroup", "State", "ENABLED", "DISABLED"),
    "audit log exported": ("RDS::DBCluster", "EnableCloudwatchLogsExports", ["error"], ["error", "audit"]),
    "tagged for forensics": ("SQS::Queue", "Tags", None, [{"Key": "status", "Value": "quarantined"}]),
    "kill switch set": ("Lambda::Function", VARIABLES, {"KILL_SWITCH": "false"}, {"KILL_SWITCH": "true"}),
    "user blocked": ("Lambda::Function", VARIABLES, {"A": "b"}, {"A": "b", "BANNED": "mallory"}),
    "short credential rotated": ("Lambda::Function", VARIABLES, {"SALT": "pepper"}, {"SALT": "thyme"}),
    "sign-up closed": ("SSM::Parameter", "Value", "open", "closed"),
    "sessions shortened": ("EC2::ClientVpnEndpoint", "SessionTimeoutHours", 24, 8),
    "group capped": ("AutoScaling::AutoScalingGroup", "MaxSize", "50", "2"),
    "principal distrusted beside an intruder's statement": (
        "IAM::Role",
        "AssumeRolePolicyDocument",
        trust("a", "b"),
        policy(*trust("a")["Statement"], allow("sts:AssumeRole", Principal={"AWS": "*"})),
    ),
    "logs kept longer": ("Logs::LogGroup", "RetentionInDays", 7, 365),
}
WITHOUT_WARNING = {
    "webhook rotated",
    "passphrase rotated",
    "parameter rotated",
    "launches suspended",
    "read-only mode",
    "kill switch set",
    "short credential rotated",
    "sign-up closed",
}
"""Steps whose revert only restores an expected value of unknown effect. The other 38 have a warning."""
WITHOUT_WARNING_IF_CAPTURED = {*WITHOUT_WARNING, "kill switch added", "user blocked"}
"""With a capture, the absence of a variable is an expected value too."""
ORDINARY: dict[str, Case] = {
    "timeout": ("Lambda::Function", "Timeout", 3, 60),
    "log level": ("Lambda::Function", VARIABLES, {"LOG_LEVEL": "info"}, {"LOG_LEVEL": "debug"}),
    "library preloaded": ("Lambda::Function", VARIABLES, {"A": "b"}, {"A": "b", "LD_PRELOAD": "/opt/a.so"}),
    "tracing": ("Lambda::Function", "TracingConfig.Mode", "Active", "PassThrough"),
    "tag": ("SQS::Queue", "Tags", [{"Key": "team", "Value": "a"}], [{"Key": "made", "Value": "by hand"}]),
    "schedule": ("Events::Rule", "ScheduleExpression", "rate(5 minutes)", "rate(1 day)"),
    "threshold": ("CloudWatch::Alarm", "Threshold", 1, 0),
    "range widened": ("EC2::SecurityGroup", "SecurityGroupIngress", [rule(22, "10.0.0.0/8")], [rule(22)]),
    "administrator attached": ("IAM::Role", "ManagedPolicyArns", [], [MANAGED + "AdministratorAccess"]),
    "policy widened": ("IAM::Role", "Policies", [inline("app", "s3:Get*")], [inline("app", "*")]),
    "URL opened": ("Lambda::Url", "AuthType", "AWS_IAM", "NONE"),
    "trail stopped": ("CloudTrail::Trail", "IsLogging", True, False),
    "limit raised": ("ApiGateway::UsagePlan", "Throttle.RateLimit", 10, 1000),
    "expiry added": (
        "S3::Bucket",
        "LifecycleConfiguration",
        None,
        {"Rules": [{"Id": "x", "Status": "Enabled", "ExpirationInDays": 1}]},
    ),
}


def list_paths(plan: PlanContent) -> list[str]:
    return [item.path for _, item in plan.list_items()]


@pytest.mark.usefixtures("requests", "skip_writers")
@pytest.mark.parametrize("has_capture", [False, True])
class TestRequestForStack:
    @pytest.mark.slow
    @pytest.mark.parametrize("name", CONTAINMENT)
    def test_containment_is_left_out_with_its_id(self, name: str, has_capture: bool) -> None:
        details = scan_case(CONTAINMENT[name], has_capture=has_capture)
        plan = limit_plan(plan_stack(details), WHOLE_STACK)
        assert list_paths(plan) == []
        assert {refusal.kind for refusal in plan.refused} == {RefusalKind.LEFT_ALONE}
        assert {refusal.reason.split()[-1] for refusal in plan.refused} == {
            f.id for f in details.report.findings
        }

    @pytest.mark.slow
    @pytest.mark.parametrize("name", CONTAINMENT)
    def test_containment_is_marked_if_requested_by_id(self, name: str, has_capture: bool) -> None:
        plan = plan_findings(scan_case(CONTAINMENT[name], has_capture=has_capture))
        if name in (WITHOUT_WARNING_IF_CAPTURED if has_capture else WITHOUT_WARNING):
            effects = " ".join(describe_effects(item) for _, item in plan.list_items())
            assert "The edit may be deliberate" in effects
        else:
            assert list_plan_warnings(plan)

    @pytest.mark.parametrize("name", ORDINARY)
    def test_ordinary_edit_has_no_warning(self, name: str, has_capture: bool) -> None:
        assert list_plan_warnings(plan_findings(scan_case(ORDINARY[name], has_capture=has_capture))) == []

    @pytest.mark.parametrize("name", ORDINARY)
    def test_ordinary_edit_is_included(self, name: str, has_capture: bool) -> None:
        plan = limit_plan(plan_stack(scan_case(ORDINARY[name], has_capture=has_capture)), WHOLE_STACK)
        assert list_paths(plan)
        assert not plan.refused

    def test_wide_rule_of_an_intruder_does_not_excuse_reopening_a_port(self, has_capture: bool) -> None:
        everything = {"IpProtocol": "-1", "CidrIp": "0.0.0.0/0"}
        case = ("EC2::SecurityGroup", "SecurityGroupIngress", [rule(22, "10.0.0.0/8")], [everything])
        (path,) = list_paths(limit_plan(plan_stack(scan_case(case, has_capture=has_capture)), WHOLE_STACK))
        assert "0.0.0.0/0" in path

    def test_wide_rule_of_an_intruder_does_not_excuse_widening_a_range(self, has_capture: bool) -> None:
        live = [rule(22, "10.1.0.0/16"), rule(22)]
        case = ("EC2::SecurityGroup", "SecurityGroupIngress", [rule(22, "10.0.0.0/8")], live)
        (path,) = list_paths(limit_plan(plan_stack(scan_case(case, has_capture=has_capture)), WHOLE_STACK))
        assert "0.0.0.0/0" in path

    def test_added_containment_is_listed_without_removals(self, has_capture: bool) -> None:
        details = scan_case(CONTAINMENT["concurrency limited"], has_capture=has_capture)
        (refusal,) = limit_plan(plan_stack(details), PlanScope()).refused
        assert refusal.reason.endswith(details.report.findings[0].id)

    def test_unblocking_an_address_reopens_access(self, has_capture: bool) -> None:
        case = ("WAFv2::IPSet", "Addresses", ["192.0.2.1/32"], ["192.0.2.1/32", "192.0.2.9/32"])
        ((_, item),) = plan_stack(scan_case(case, has_capture=has_capture)).list_items()
        assert item.reopens_access

    @pytest.mark.parametrize(("action", "removed"), [("s3:GetObject", []), ("*", ["Policies.fix"])])
    def test_replacement_of_a_policy_that_is_left_out_stays_unless_it_is_critical(
        self, action: str, removed: list[str], has_capture: bool
    ) -> None:
        declared = {"ManagedPolicyArns": [MANAGED + "AmazonS3FullAccess"]}
        record = make_record("IAM::Role", declared, declared if has_capture else None)
        details = scan(record, {"ManagedPolicyArns": [], "Policies": [inline("fix", action)]})
        assert list_paths(limit_plan(plan_stack(details), WHOLE_STACK)) == removed

    def test_quarantine_policy_says_that_a_key_has_leaked(self, has_capture: bool) -> None:
        case = ("IAM::User", "ManagedPolicyArns", None, [MANAGED + "AWSCompromisedKeyQuarantineV3"])
        details = scan_case(case, has_capture=has_capture)
        (finding,), commands = (
            details.report.findings,
            StackCommands(StackRef("Shop", "eu-west-1", SourceKind.CDKD), gate="Gate"),
        )
        (refusal,) = limit_plan(plan_stack(details), WHOLE_STACK).refused
        steps = map(str, (commands.find_revert_advice(finding), *commands.iter_remediation_steps([finding])))
        assert not finding.revertible
        assert plan_stack(details).risks
        for text in (finding.severity.reason, refusal.reason, " ".join(steps)):
            assert "key has leaked" in text
            assert "revert" not in text


@pytest.mark.parametrize("provisioned_by", ["sdk", "cc-api"])
def test_request_to_aws_removes_one_rule_and_does_not_restore_the_other(
    requests: tuple[Requests, dict[str, Any]], provisioned_by: str
) -> None:
    requests[1]["UpdateResource"] = {"ProgressEvent": {"OperationStatus": "SUCCESS", "RequestToken": "t"}}
    declared = {"GroupDescription": "web", "SecurityGroupIngress": [rule(443), rule(22)]}
    live = {"GroupDescription": "web", "SecurityGroupIngress": [rule(443), rule(3389)]}
    details = scan(make_record("EC2::SecurityGroup", declared, declared, provisioned_by=provisioned_by), live)
    (result,), plan = details.results, limit_plan(plan_stack(details), WHOLE_STACK)
    paths = [item.path_segments for _, item in plan.list_items()]
    step, _ = plan_resource(result, details.scanner, details.settings, paths)
    assert step
    assert result.compared.read_context
    values, drifted = step.desired.values, step.desired.drifted
    apply_update(
        UpdateContext(
            result.compared.read_context,
            sender=LiveSender(CLIENTS, NO_DELAYS),
            desired=values,
            live=live,
            drifted=drifted,
        )
    )
    ((operation, request),) = (call for call in requests[0] if not call[0].startswith("Get"))
    if provisioned_by == "sdk":
        assert (operation, request["IpPermissions"][0]["FromPort"]) == ("RevokeSecurityGroupIngress", 3389)
    else:
        assert [step["value"] for step in json.loads(request["PatchDocument"])] == [[rule(443)]]


@pytest.mark.usefixtures("requests", "skip_writers")
def test_launch_template_of_a_node_group_has_a_warning() -> None:
    plan = plan_findings(scan_case(("EKS::Nodegroup", "LaunchTemplate.Version", "1", "2")))
    assert (
        "It",
        "If LaunchTemplate.Version is reverted: the nodes are drained and replaced",
    ) in list_plan_warnings(plan)


@pytest.mark.usefixtures("requests", "skip_writers")
def test_lifting_the_cap_of_a_serverless_database_has_a_warning() -> None:
    case = ("RDS::DBCluster", "ServerlessV2ScalingConfiguration.MaxCapacity", 64, 2)
    assert list_plan_warnings(plan_findings(scan_case(case)))


@pytest.mark.usefixtures("requests")
def test_terminal_plan_lists_the_writes_that_reopen_access_first() -> None:
    plan = plan_stack(scan_case(("EC2::SecurityGroup", "SecurityGroupIngress", [rule(22)], [rule(3389)])))
    lines = [line.text for line in render_revert_plan(plan, lambda *_: "")]
    assert lines[1:3] == [
        "  These writes REOPEN ACCESS, and may undo incident response:",
        '    It:SecurityGroupIngress."tcp:22:0.0.0.0/0" '
        "(the revert has this result: admin port open to the internet)",
    ]
    assert "WARNING" in lines[3]
    assert all(item.is_selected(name, SELECT_ALL) for name, item in plan.list_items())


@pytest.mark.usefixtures("requests", "skip_writers")
@pytest.mark.parametrize(
    ("declared", "live", "is_reverted"),
    [
        ({"NatGatewayId": "nat-0a1b"}, {"GatewayId": "igw-0c2d"}, True),
        ({"TransitGatewayId": "tgw-0a1b"}, {"GatewayId": "igw-0c2d"}, True),
        ({"GatewayId": "vgw-0a1b"}, {"GatewayId": "igw-0c2d"}, True),
        ({"GatewayId": "igw-0c2d"}, {"NatGatewayId": "nat-0a1b"}, False),
        ({"GatewayId": "igw-0c2d"}, {"GatewayId": "igw-0e3f"}, False),
        ({"NatGatewayId": "nat-0a1b"}, {"NetworkInterfaceId": "eni-0c2d"}, False),
    ],
)
def test_route_is_marked_unless_its_revert_replaces_an_internet_gateway(
    declared: dict[str, str], live: dict[str, str], is_reverted: bool
) -> None:
    route = {"RouteTableId": "rtb-0a1b", "DestinationCidrBlock": "0.0.0.0/0"}
    plan = plan_stack(scan(make_record("EC2::Route", route | declared), route | live))
    ((_, item),) = plan.list_items()
    assert item.reopens_access is not is_reverted
    assert bool(list_paths(limit_plan(plan, WHOLE_STACK))) is is_reverted
