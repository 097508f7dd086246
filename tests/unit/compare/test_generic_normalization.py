"""Normalizations shared by many resource types, each with edits that it must not hide."""

import json
from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.properties.rules.context import ComparisonResult

Diff = Callable[..., ComparisonResult]

GROUP = "arn:aws:autoscaling:eu-west-1:111122223333:autoScalingGroup:d0d9b2b7:autoScalingGroupName/"
LOGS = "arn:aws:logs:eu-west-1:111122223333:log-group:/search"


def _build_monitor(**tags: Any) -> dict[str, Any]:
    return {"MonitorSpecification": json.dumps({"Tags": tags})}


def _build_cache_policy(*headers: str) -> dict[str, Any]:
    forwarded = {"HeadersConfig": {"HeaderBehavior": "whitelist", "Headers": list(headers)}}
    return {"CachePolicyConfig": {"ParametersInCacheKeyAndForwardedToOrigin": forwarded}}


def _build_patch_rules(*severities: str) -> dict[str, Any]:
    filters = {"PatchFilters": [{"Key": "SEVERITY", "Values": list(severities)}]}
    return {"ApprovalRules": {"PatchRules": [{"PatchFilterGroup": filters}]}}


def _build_permissions(*actions: str) -> dict[str, Any]:
    return {"Permissions": [{"Principal": "p", "Actions": [f"quicksight:{action}" for action in actions]}]}


def _build_log_options(arn: str) -> dict[str, Any]:
    return {"LogPublishingOptions": {"ES_APPLICATION_LOGS": {"CloudWatchLogsLogGroupArn": arn}}}


def _build_prompt(temperature: Any) -> dict[str, Any]:
    return {"Variants": [{"Name": "v", "InferenceConfiguration": {"Text": {"Temperature": temperature}}}]}


# (type, declared, equivalent live value, drifted live values)
EQUIVALENCE_CASES: dict[str, tuple[str, dict[str, Any], dict[str, Any], list[dict[str, Any]]]] = {
    "a condition on tags, which is no set of tags": (
        "AWS::CE::AnomalyMonitor",
        _build_monitor(Key="team", Values=["b", "a"]),
        _build_monitor(Key="team", Values=["b", "a"], MatchOptions=None),
        [_build_monitor(Key="team", Values=["b"]), _build_monitor(Key="cost", Values=["b", "a"])],
    ),
    "the names of HTTP headers": (
        "AWS::CloudFront::CachePolicy",
        _build_cache_policy("Origin", "Accept"),
        _build_cache_policy("accept", "origin"),
        [_build_cache_policy("accept"), _build_cache_policy("accept", "cookie")],
    ),
    "a group by its name, where its ARN holds the name in a part of its own": (
        "AWS::ECS::CapacityProvider",
        {"AutoScalingGroupProvider": {"AutoScalingGroupArn": "nodes"}},
        {"AutoScalingGroupProvider": {"AutoScalingGroupArn": f"{GROUP}nodes"}},
        [{"AutoScalingGroupProvider": {"AutoScalingGroupArn": f"{GROUP}others"}}],
    ),
    "the digest of a certificate": (
        "AWS::IAM::OIDCProvider",
        {"ThumbprintList": ["6938FD4D"]},
        {"ThumbprintList": ["6938fd4d"]},
        [{"ThumbprintList": ["6938fd4e"]}],
    ),
    "a certificate's lines": (
        "AWS::IAM::ServerCertificate",
        {"CertificateBody": "-----BEGIN CERTIFICATE-----\nQUJD\n-----END CERTIFICATE-----\n"},
        {"CertificateBody": "-----BEGIN CERTIFICATE-----\nQUJD\n-----END CERTIFICATE-----"},
        [{"CertificateBody": "-----BEGIN CERTIFICATE-----\nQUJE\n-----END CERTIFICATE-----"}],
    ),
    "parameters of which the service names all": (
        "AWS::RedshiftServerless::Workgroup",
        {"ConfigParameters": [{"ParameterKey": "require_ssl", "ParameterValue": "true"}]},
        {"ConfigParameters": [{"ParameterKey": "auto_mv", "ParameterValue": "true"},
                              {"ParameterKey": "require_ssl", "ParameterValue": "true"}]},
        [{"ConfigParameters": [{"ParameterKey": "require_ssl", "ParameterValue": "false"}]}],
    ),
    "alternatives of a filter": (
        "AWS::SSM::PatchBaseline",
        _build_patch_rules("Important", "Critical"),
        _build_patch_rules("Critical", "Important"),
        [_build_patch_rules("Critical"), _build_patch_rules("Critical", "Low")],
    ),
    "permissions": (
        "AWS::QuickSight::DataSource",
        _build_permissions("PassDataSource", "DescribeDataSource"),
        _build_permissions("DescribeDataSource", "PassDataSource"),
        [_build_permissions("DescribeDataSource"), _build_permissions("DescribeDataSource",
         "DeleteDataSource")],
    ),
    "an object stored as JSON with string values": (
        "AWS::Config::ConfigRule",
        {"InputParameters": {"maxAge": 90, "strict": True}},
        {"InputParameters": '{"maxAge":"90","strict":"true"}'},
        [{"InputParameters": '{"maxAge":"900","strict":"true"}'}, {"InputParameters": '{"maxAge":"90"}'}],
    ),
    "a timestamp without seconds": (
        "AWS::SSM::MaintenanceWindow",
        {"StartDate": "2030-01-01T00:00:00Z"},
        {"StartDate": "2030-01-01T00:00Z"},
        [{"StartDate": "2030-01-01T00:01Z"}],
    ),
    "domains": (
        "AWS::Route53Resolver::FirewallDomainList",
        {"Domains": ["b.example.com", "a.example.com"]},
        {"Domains": ["a.example.com.", "b.example.com."]},
        [{"Domains": ["a.example.com."]}, {"Domains": ["a.example.com.", "b.example.org."]}],
    ),
    "the case of an on/off value": (
        "AWS::Batch::ComputeEnvironment",
        {"State": "enabled"},
        {"State": "ENABLED"},
        [{"State": "DISABLED"}],
    ),
    "a word of an enumeration with a hyphen": (
        "AWS::EC2::EC2Fleet",
        {"SpotOptions": {"AllocationStrategy": "lowest-price"}},
        {"SpotOptions": {"AllocationStrategy": "lowestPrice"}},
        [{"SpotOptions": {"AllocationStrategy": "diversified"}}],
    ),
    "a field of a map value": (
        "AWS::OpenSearchService::Domain",
        _build_log_options(f"{LOGS}:*"),
        _build_log_options(LOGS),
        [_build_log_options(f"{LOGS}2")],
    ),
    "a single-precision float": (
        "AWS::Bedrock::Prompt",
        _build_prompt(0.1),
        _build_prompt(0.10000000149011612),
        [_build_prompt(0.2), _build_prompt(0.1001), _build_prompt(1)],
    ),
}  # fmt: skip


@pytest.mark.parametrize("case", EQUIVALENCE_CASES)
def test_equivalent_value_is_clean_and_edit_is_drift(diff: Diff, case: str) -> None:
    resource_type, declared, same, others = EQUIVALENCE_CASES[case]
    assert diff(resource_type, declared, same).changes == ()
    for other in others:
        for observed in (None, same):
            assert diff(resource_type, declared, other, observed=observed).changes, other


def _build_rule(**members: Any) -> dict[str, Any]:
    return {"Rules": [{"Name": "r", "Priority": 0, **members}]}


def _build_match_rule(**field: Any) -> dict[str, Any]:
    return _build_rule(Statement={"ByteMatchStatement": {"SearchString": "x", "FieldToMatch": field}})


VARIANT_CASES: dict[str, tuple[str, dict[str, Any], dict[str, Any]]] = {
    "whether a firewall lets the rest through": (
        "AWS::WAFv2::WebACL",
        {"DefaultAction": {"Block": {}}},
        {"DefaultAction": {"Allow": {}}},
    ),
    "what a rule does": (
        "AWS::WAFv2::WebACL",
        _build_rule(Action={"Block": {}}),
        _build_rule(Action={"Count": {}}),
    ),
    "what a rule does, and how": (
        "AWS::WAFv2::RuleGroup",
        _build_rule(Action={"Allow": {}}),
        _build_rule(Action={"Block": {"CustomResponse": {"ResponseCode": 404}}}),
    ),
    "whether a managed rule counts only": (
        "AWS::WAFv2::WebACL",
        _build_rule(OverrideAction={"None": {}}),
        _build_rule(OverrideAction={"Count": {}}),
    ),
    "what a rule looks at": (
        "AWS::WAFv2::WebACL",
        _build_match_rule(UriPath={}),
        _build_match_rule(QueryString={}),
    ),
    "a new entity in a schema": (
        "AWS::VerifiedPermissions::PolicyStore",
        {"Schema": {"CedarJson": '{"App": {"entityTypes": {}}}'}},
        {"Schema": {"CedarJson": '{"App": {"entityTypes": {"Admin": {}}}}'}},
    ),
}


@pytest.mark.parametrize("case", VARIANT_CASES)
def test_empty_object_that_selects_a_variant_is_compared(diff: Diff, case: str) -> None:
    resource_type, before, after = VARIANT_CASES[case]
    for recorded, other in ((before, after), (after, before)):
        for observed in (None, recorded):
            assert diff(resource_type, recorded, recorded, observed=observed).changes == ()
            assert diff(resource_type, recorded, other, observed=observed).changes
