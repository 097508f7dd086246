"""A revert of a listener rule checks the targets of the group to which it would move traffic."""

import json

import pytest

from driftwarden.remediation.permissions.actions import list_update_read_actions, list_write_actions
from tests.support.cases.stubbed_stack import run_drift
from tests.support.cli.runner import use_fake_credentials
from tests.support.cloudformation.fake import FakeCloudFormation
from tests.support.resources.responses import responses
from tests.support.reverts.delays import skip_revert_delays

__all__ = ["responses"]

ARN = "arn:aws:elasticloadbalancing:us-east-1:123456789012:{}".format
RULE, BLUE, GREEN = map(ARN, ("listener-rule/app/shop/1/2/3", "targetgroup/blue/1", "targetgroup/green/2"))
FORWARD = {"Type": "forward", "TargetGroupArn": BLUE}
PAGE = {"Type": "fixed-response", "FixedResponseConfig": {"StatusCode": "503"}}
SETTINGS = {"Priority": 1, "Conditions": [{"Field": "path-pattern", "Values": ["/a"]}]}


@pytest.mark.parametrize("is_pair", [False, True])
@pytest.mark.parametrize("states", [[], ["draining"], ["healthy"]], ids=str)
def test_rule_is_not_pointed_at_an_empty_group_unannounced(responses, monkeypatch, is_pair, states):
    actions = [PAGE]

    def read(_):
        model = {"RuleArn": RULE, "Actions": actions, **SETTINGS}
        return {"ResourceDescription": {"Properties": json.dumps(model)}}

    def write(_):
        actions[:] = [FORWARD]
        return {"ProgressEvent": {"OperationStatus": "SUCCESS", "RequestToken": "token"}}

    use_fake_credentials(monkeypatch, "us-east-1")
    skip_revert_delays(monkeypatch)
    responses.add_error("s3:HeadBucket", "NoSuchBucket", status=404)
    responses["sts:GetCallerIdentity"] = {"Account": "123456789012", "Arn": "arn:aws:iam::123456789012:root"}
    responses["cloudcontrol:GetResource"] = read
    responses["cloudcontrol:UpdateResource"] = write
    targets = [{"TargetHealth": {"State": state}} for state in states]
    responses["elbv2:DescribeTargetHealth"] = {"TargetHealthDescriptions": targets}

    cfn = FakeCloudFormation(monkeypatch)
    declared = SETTINGS | {"ListenerArn": ARN("listener/app/shop/1/2"), "Actions": [FORWARD]}
    cfn.deploy("S", {"It": ("AWS::ElasticLoadBalancingV2::ListenerRule", RULE, declared)})
    if is_pair:
        second = {"AlternateTargetGroupArn": GREEN, "ProductionListenerRule": RULE}
        service = {"LoadBalancers": [{"TargetGroupArn": BLUE, "AdvancedConfiguration": second}]}
        cfn.deploy("App", {"Web": ("AWS::ECS::Service", "web", service)})

    result = run_drift("--revert", "--yes", "--only", "It:Actions")
    is_empty = "healthy" not in states
    assert (result.status, actions) == ((2, [PAGE]) if is_pair and is_empty else (0, [FORWARD])), (
        result.output
    )
    assert ("target group blue, which has no targets" in result.out) is is_empty


@pytest.mark.parametrize("list_actions", [list_update_read_actions, list_write_actions])
def test_roles_for_a_stack_of_only_rules_may_read_the_targets(list_actions):
    actions = list_actions(["AWS::ElasticLoadBalancingV2::ListenerRule"])
    assert "elasticloadbalancing:DescribeTargetHealth" in actions
