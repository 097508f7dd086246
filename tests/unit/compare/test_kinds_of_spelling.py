"""Normalizations shared by many resource types, each with edits that it must not hide."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.compare import Comparison

Diff = Callable[..., Comparison]

GROUP = "arn:aws:autoscaling:eu-west-1:111122223333:autoScalingGroup:d0d9b2b7:autoScalingGroupName/"
LOGS = "arn:aws:logs:eu-west-1:111122223333:log-group:/search"


def _costs(**tags: Any) -> dict[str, Any]:
    return {"MonitorSpecification": json.dumps({"Tags": tags})}


def _cached(*headers: str) -> dict[str, Any]:
    forwarded = {"HeadersConfig": {"HeaderBehavior": "whitelist", "Headers": list(headers)}}
    return {"CachePolicyConfig": {"ParametersInCacheKeyAndForwardedToOrigin": forwarded}}


def _patches(*severities: str) -> dict[str, Any]:
    filters = {"PatchFilters": [{"Key": "SEVERITY", "Values": list(severities)}]}
    return {"ApprovalRules": {"PatchRules": [{"PatchFilterGroup": filters}]}}


def _sharing(*actions: str) -> dict[str, Any]:
    return {"Permissions": [{"Principal": "p", "Actions": [f"quicksight:{action}" for action in actions]}]}


def _search_logs(arn: str) -> dict[str, Any]:
    return {"LogPublishingOptions": {"ES_APPLICATION_LOGS": {"CloudWatchLogsLogGroupArn": arn}}}


def _answer(temperature: Any) -> dict[str, Any]:
    return {"Variants": [{"Name": "v", "InferenceConfiguration": {"Text": {"Temperature": temperature}}}]}


# (type, declared, equivalent live value, drifted live values)
SPELLINGS: dict[str, tuple[str, dict[str, Any], dict[str, Any], list[dict[str, Any]]]] = {
    "a condition on tags, which is no set of tags": (
        "AWS::CE::AnomalyMonitor",
        _costs(Key="team", Values=["b", "a"]),
        _costs(Key="team", Values=["b", "a"], MatchOptions=None),
        [_costs(Key="team", Values=["b"]), _costs(Key="cost", Values=["b", "a"])],
    ),
    "the names of HTTP headers": (
        "AWS::CloudFront::CachePolicy",
        _cached("Origin", "Accept"),
        _cached("accept", "origin"),
        [_cached("accept"), _cached("accept", "cookie")],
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
        _patches("Important", "Critical"),
        _patches("Critical", "Important"),
        [_patches("Critical"), _patches("Critical", "Low")],
    ),
    "permissions": (
        "AWS::QuickSight::DataSource",
        _sharing("PassDataSource", "DescribeDataSource"),
        _sharing("DescribeDataSource", "PassDataSource"),
        [_sharing("DescribeDataSource"), _sharing("DescribeDataSource", "DeleteDataSource")],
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
        _search_logs(f"{LOGS}:*"),
        _search_logs(LOGS),
        [_search_logs(f"{LOGS}2")],
    ),
    "a single-precision float": (
        "AWS::Bedrock::Prompt",
        _answer(0.1),
        _answer(0.10000000149011612),
        [_answer(0.2), _answer(0.1001), _answer(1)],
    ),
}  # fmt: skip


@pytest.mark.parametrize("kind", SPELLINGS)
def test_equivalent_value_is_clean_and_edit_is_drift(diff: Diff, kind: str) -> None:
    resource_type, declared, same, others = SPELLINGS[kind]
    assert diff(resource_type, declared, same).changes == ()
    for other in others:
        for observed in (None, same):
            assert diff(resource_type, declared, other, observed=observed).changes, other


def _rule(**members: Any) -> dict[str, Any]:
    return {"Rules": [{"Name": "r", "Priority": 0, **members}]}


def _matching(**field: Any) -> dict[str, Any]:
    return _rule(Statement={"ByteMatchStatement": {"SearchString": "x", "FieldToMatch": field}})


CHOICES: dict[str, tuple[str, dict[str, Any], dict[str, Any]]] = {
    "whether a firewall lets the rest through": (
        "AWS::WAFv2::WebACL",
        {"DefaultAction": {"Block": {}}},
        {"DefaultAction": {"Allow": {}}},
    ),
    "what a rule does": ("AWS::WAFv2::WebACL", _rule(Action={"Block": {}}), _rule(Action={"Count": {}})),
    "what a rule does, and how": (
        "AWS::WAFv2::RuleGroup",
        _rule(Action={"Allow": {}}),
        _rule(Action={"Block": {"CustomResponse": {"ResponseCode": 404}}}),
    ),
    "whether a managed rule counts only": (
        "AWS::WAFv2::WebACL",
        _rule(OverrideAction={"None": {}}),
        _rule(OverrideAction={"Count": {}}),
    ),
    "what a rule looks at": ("AWS::WAFv2::WebACL", _matching(UriPath={}), _matching(QueryString={})),
    "a new entity in a schema": (
        "AWS::VerifiedPermissions::PolicyStore",
        {"Schema": {"CedarJson": '{"App": {"entityTypes": {}}}'}},
        {"Schema": {"CedarJson": '{"App": {"entityTypes": {"Admin": {}}}}'}},
    ),
}


@pytest.mark.parametrize("kind", CHOICES)
def test_empty_object_that_selects_a_variant_is_compared(diff: Diff, kind: str) -> None:
    resource_type, before, after = CHOICES[kind]
    for one, other in ((before, after), (after, before)):
        for observed in (None, one):
            assert diff(resource_type, one, one, observed=observed).changes == ()
            assert diff(resource_type, one, other, observed=observed).changes
