"""Reverts of CloudFront distributions and origin access resources."""

from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.remediation.model.plan import RefusalKind
from driftwarden.resources.registry import find_service_reader
from driftwarden.resources.services.cloudfront.config import complete_config, convert_to_template
from tests.support.reverts.requests import capture_writes, stub_update
from tests.support.reverts.sandbox import Sandbox
from tests.support.scanners import make_record, scan_offline

TAGS = [{"Key": "Stage", "Value": "prod"}, {"Key": "Team", "Value": "shop"}]
POLICY, OTHER_POLICY = "658327ea-f89d-4fab-a63d-7e88639e58f6", "4135ea2d-6df8-44a3-9df3-4b5a84be39ad"


def wrap_items(*items: Any) -> dict[str, Any]:
    return {"Quantity": len(items), "Items": list(items)} if items else {"Quantity": 0}


def build_config() -> dict[str, Any]:
    """Build a distribution configuration in API format."""
    return {
        "CallerReference": "once",
        "Comment": "shop",
        "Enabled": True,
        "Aliases": wrap_items("shop.example"),
        "DefaultRootObject": "index.html",
        "Origins": wrap_items(
            {
                "Id": "site",
                "DomainName": "site.s3.amazonaws.com",
                "OriginPath": "",
                "CustomHeaders": wrap_items({"HeaderName": "x-from", "HeaderValue": "cdn"}),
                "S3OriginConfig": {"OriginAccessIdentity": ""},
                "ConnectionAttempts": 3,
                "ConnectionTimeout": 10,
            }
        ),
        "DefaultCacheBehavior": {
            "TargetOriginId": "site",
            "ViewerProtocolPolicy": "redirect-to-https",
            "TrustedSigners": {"Enabled": False, "Quantity": 0},
            "TrustedKeyGroups": {"Enabled": False, "Quantity": 0},
            "AllowedMethods": {**wrap_items("HEAD", "GET"), "CachedMethods": wrap_items("HEAD", "GET")},
            "Compress": True,
            "CachePolicyId": POLICY,
            "LambdaFunctionAssociations": wrap_items(),
            "FunctionAssociations": wrap_items(),
        },
        "CacheBehaviors": wrap_items(),
        "CustomErrorResponses": wrap_items(),
        "Logging": {"Enabled": False, "IncludeCookies": False, "Bucket": "", "Prefix": ""},
        "PriceClass": "PriceClass_100",
        "ViewerCertificate": {"CloudFrontDefaultCertificate": True},
        "Restrictions": {"GeoRestriction": {"RestrictionType": "none", "Quantity": 0}},
        "WebACLId": "",
        "HttpVersion": "http2",
        "IsIPV6Enabled": True,
        "Staging": False,
    }


class Distribution:
    """A recorded distribution with tags."""

    def __init__(self, sandbox: Sandbox) -> None:
        self.sandbox = sandbox
        self.cloudfront = sandbox.client("cloudfront")
        result = self.cloudfront.create_distribution_with_tags(
            DistributionConfigWithTags={"DistributionConfig": build_config(), "Tags": {"Items": TAGS}}
        )["Distribution"]
        self.id, self.arn = result["Id"], result["ARN"]
        sandbox.record("Cdn", "AWS::CloudFront::Distribution", self.id, {"Tags": TAGS})

    def edit(self, **fields: Any) -> None:
        result = self.cloudfront.get_distribution_config(Id=self.id)
        changed = {**result["DistributionConfig"], **fields}
        self.cloudfront.update_distribution(Id=self.id, IfMatch=result["ETag"], DistributionConfig=changed)


@pytest.fixture
def distribution(sandbox: Sandbox) -> Distribution:
    return Distribution(sandbox)


EDITS: dict[str, tuple[Callable[[], dict[str, Any]], str]] = {
    "value changed": (lambda: {"Comment": "hacked"}, "DistributionConfig.Comment"),
    "switched off": (lambda: {"Enabled": False}, "DistributionConfig.Enabled"),
    "element added": (
        lambda: {"Aliases": wrap_items("shop.example", "other.example")},
        "DistributionConfig.Aliases",
    ),
    "element removed": (lambda: {"Aliases": wrap_items()}, "DistributionConfig.Aliases"),
    "behavior changed": (
        lambda: {
            "DefaultCacheBehavior": build_config()["DefaultCacheBehavior"] | {"CachePolicyId": OTHER_POLICY}
        },
        "DistributionConfig.DefaultCacheBehavior.CachePolicyId",
    ),
    "origin changed": (
        lambda: {"Origins": wrap_items(build_config()["Origins"]["Items"][0] | {"OriginPath": "/old"})},
        "DistributionConfig.Origins",
    ),
}


@pytest.mark.parametrize("kind", EDITS)
def test_revert_sends_current_etag(distribution: Distribution, kind: str) -> None:
    fields, path = EDITS[kind]
    calls = distribution.sandbox.assert_round_trip(
        "Cdn", lambda: distribution.edit(**fields()), expect=[path]
    )
    ((operation, request),) = calls
    assert operation == "UpdateDistribution"
    assert request["IfMatch"]
    assert request["DistributionConfig"]["CallerReference"] == "once"


def test_sends_only_tag_difference(distribution: Distribution) -> None:
    def edit() -> None:
        tags = {"Items": [{"Key": "Stage", "Value": "test"}, {"Key": "Owner", "Value": "me"}]}
        distribution.cloudfront.tag_resource(Resource=distribution.arn, Tags=tags)
        distribution.cloudfront.untag_resource(Resource=distribution.arn, TagKeys={"Items": ["Team"]})

    before = distribution.sandbox.read("Cdn")
    edit()
    assert distribution.sandbox.find_drift() == {"Cdn": ["Tags"]}
    distribution.sandbox.clear_calls()
    distribution.sandbox.revert()
    id_params = {"Resource": distribution.arn}
    assert distribution.sandbox.calls == [
        ("UntagResource", {**id_params, "TagKeys": {"Items": ["Owner"]}}),
        ("TagResource", {**id_params, "Tags": {"Items": TAGS}}),
    ]
    assert sorted(t["Key"] for t in distribution.sandbox.read("Cdn")["Tags"]) == sorted(
        t["Key"] for t in before["Tags"]
    )


def build_responses(live: dict[str, Any]) -> dict[str, Any]:
    return {
        "GetDistributionConfig": {"ETag": "E1", "DistributionConfig": live},
        "GetDistribution": {"Distribution": {"ARN": "arn:of:it"}},
    }


def capture_sent_config(live: dict[str, Any], desired: dict[str, Any]) -> dict[str, Any]:
    """Return the configuration sent to revert to the given template fields."""
    spec = find_service_reader("AWS::CloudFront::Distribution")
    assert spec is not None
    source = spec.properties["DistributionConfig"]
    record = make_record("CloudFront::Distribution", physical_id="E123")
    requests = capture_writes(
        record, build_responses(live), {"DistributionConfig": source.convert(live) | desired}
    )
    ((operation, request),) = requests
    assert operation == "UpdateDistribution"
    result: dict[str, Any] = request["DistributionConfig"]
    return result


def test_preserves_unknown_fields() -> None:
    """CloudFront adds fields over time, and omitting one resets it."""
    live = build_config() | {"HttpVersion": "http1.1", "AnycastIpListId": "aip-1"}
    result = capture_sent_config(live, {"HttpVersion": "http2"})
    assert result["AnycastIpListId"] == "aip-1"
    assert result["HttpVersion"] == "http2"


def test_origin_loses_what_the_plan_removes() -> None:
    live = build_config()
    site = {"Id": "site", "DomainName": "site.example", "VpcOriginConfig": {"VpcOriginId": "vo-1"}}
    live["Origins"]["Items"][0] |= {"OriginPath": "/v2", "OriginAccessControlId": "E1"}
    (origin,) = capture_sent_config(live, {"Origins": [site]})["Origins"]["Items"]
    assert origin == site | {"OriginPath": "", "CustomHeaders": {"Quantity": 0, "Items": []}}


def test_reverted_origin_keeps_a_field_that_the_schema_lacks() -> None:
    live = {"Origins": [{"Id": "other", "NewField": 2}, {"Id": "site", "OriginPath": "/v2", "NewField": 1}]}
    config = complete_config({"Origins": [{"Id": "site"}]}, live)
    assert config == {"Origins": [{"Id": "site", "OriginPath": "", "NewField": 1}]}


def test_restored_behavior_has_the_fields_that_an_update_requires() -> None:
    behavior = {"PathPattern": "/a", "TargetOriginId": "site", "ViewerProtocolPolicy": "https-only"}
    desired = {"CacheBehaviors": [behavior | {"ForwardedValues": {"QueryString": False}}]}
    (sent,) = capture_sent_config(build_config(), desired)["CacheBehaviors"]["Items"]
    assert (sent["SmoothStreaming"], sent["FieldLevelEncryptionId"], sent["MinTTL"]) == (False, "", 0)
    assert (
        sent["LambdaFunctionAssociations"]["Quantity"] == sent["ForwardedValues"]["Headers"]["Quantity"] == 0
    )
    assert sent["AllowedMethods"] == wrap_items("GET", "HEAD") | {"CachedMethods": wrap_items("GET", "HEAD")}


NO_LOGS = {"Enabled": False, "IncludeCookies": False, "Bucket": "", "Prefix": ""}
LOGS = {"Enabled": True, "IncludeCookies": False, "Bucket": "logs.s3.amazonaws.com", "Prefix": "site/"}


@pytest.mark.parametrize(
    ("live", "desired", "sent"),
    [
        (NO_LOGS, {"Bucket": "logs.s3.amazonaws.com", "Prefix": "site/"}, LOGS),
        (NO_LOGS, {**LOGS, "Enabled": False}, LOGS),
        (LOGS, {"IncludeCookies": False}, NO_LOGS),
    ],
)
def test_logging_is_enabled_exactly_if_it_has_a_bucket(live: Any, desired: Any, sent: Any) -> None:
    assert capture_sent_config(build_config() | {"Logging": live}, {"Logging": desired})["Logging"] == sent


def test_removed_logging_is_switched_off_and_not_omitted() -> None:
    record = make_record("CloudFront::Distribution", physical_id="E123")
    desired = convert_to_template(build_config())
    del desired["Logging"]
    responses = build_responses(build_config() | {"Logging": LOGS})
    ((_, request),) = capture_writes(record, responses, {"DistributionConfig": desired})
    assert request["DistributionConfig"]["Logging"] == NO_LOGS


def test_default_certificate_replaces_a_removed_one() -> None:
    custom = {"ACMCertificateArn": "arn:of:it", "CloudFrontDefaultCertificate": False}
    result = capture_sent_config(build_config() | {"ViewerCertificate": custom}, {"ViewerCertificate": {}})
    assert result["ViewerCertificate"] == {"CloudFrontDefaultCertificate": True}


def test_empty_lists_are_not_undeclared_values_without_a_capture() -> None:
    empty = dict.fromkeys(("Aliases", "CacheBehaviors", "CustomErrorResponses", "OriginGroups"), wrap_items())
    template = {"DistributionConfig": {"Enabled": True}}
    record = make_record("CloudFront::Distribution", template, physical_id="E123")
    with stub_update(record, build_responses({"Enabled": True, **empty}), {}) as (update, _):
        live = dict(update.live)
    assert live["DistributionConfig"]["OriginGroups"] == {"Quantity": 0}
    (report,) = scan_offline((record, live))
    assert not report.findings


def test_converts_fields_to_api_format() -> None:
    desired = {
        "IPV6Enabled": False,
        "ViewerCertificate": {
            "AcmCertificateArn": "arn:aws:acm:us-east-1:123456789012:certificate/1",
            "SslSupportMethod": "sni-only",
            "MinimumProtocolVersion": "TLSv1.2_2021",
        },
        "Restrictions": {"GeoRestriction": {"RestrictionType": "whitelist", "Locations": ["DE", "FR"]}},
        "DefaultCacheBehavior": {
            **build_config()["DefaultCacheBehavior"],
            "AllowedMethods": ["HEAD", "GET", "OPTIONS"],
            "CachedMethods": ["HEAD", "GET"],
            "TrustedKeyGroups": ["group-1"],
        },
    }
    result = capture_sent_config(build_config(), desired)
    assert result["IsIPV6Enabled"] is False
    assert result["ViewerCertificate"]["ACMCertificateArn"].endswith("certificate/1")
    assert result["ViewerCertificate"]["SSLSupportMethod"] == "sni-only"
    assert result["Restrictions"]["GeoRestriction"] == {
        "RestrictionType": "whitelist",
        "Quantity": 2,
        "Items": ["DE", "FR"],
    }
    behavior = result["DefaultCacheBehavior"]
    methods = {**wrap_items("HEAD", "GET", "OPTIONS"), "CachedMethods": wrap_items("HEAD", "GET")}
    assert behavior["AllowedMethods"] == methods
    assert behavior["TrustedKeyGroups"] == {"Enabled": True, **wrap_items("group-1")}


def test_refuses_to_remove_web_acl(distribution: Distribution) -> None:
    distribution.edit(WebACLId="arn:aws:wafv2:us-east-1:123456789012:global/webacl/firewall/1")
    (refused,) = distribution.sandbox.plan().refused
    assert refused.kind is RefusalKind.REFUSED
    assert "Firewall Manager" in refused.reason


def test_reverts_identity_comment() -> None:
    field = "CloudFrontOriginAccessIdentityConfig"
    result = {"CallerReference": "once", "Comment": "mine"}
    record = make_record("CloudFront::CloudFrontOriginAccessIdentity", physical_id="E1")
    found = {"ETag": "V1", "CloudFrontOriginAccessIdentity": {"Id": "E1", field: result | {"Comment": "x"}}}
    requests = capture_writes(
        record, {"GetCloudFrontOriginAccessIdentity": found}, {field: {"Comment": "mine"}}
    )
    assert requests == [
        ("UpdateCloudFrontOriginAccessIdentity", {"Id": "E1", "IfMatch": "V1", field: result})
    ]


def test_access_control_revert_sends_full_config(sandbox: Sandbox) -> None:
    cloudfront = sandbox.client("cloudfront")
    field = "OriginAccessControlConfig"
    result = {
        "Name": "site",
        "Description": "of the shop",
        "SigningProtocol": "sigv4",
        "SigningBehavior": "always",
        "OriginAccessControlOriginType": "s3",
    }
    control = cloudfront.create_origin_access_control(**{field: result})["OriginAccessControl"]["Id"]
    sandbox.record("Control", "AWS::CloudFront::OriginAccessControl", control)

    def edit() -> None:
        version = cloudfront.get_origin_access_control(Id=control)["ETag"]
        changed = result | {"SigningBehavior": "never"}
        cloudfront.update_origin_access_control(Id=control, IfMatch=version, **{field: changed})

    calls = sandbox.assert_round_trip("Control", edit, expect=["OriginAccessControlConfig.SigningBehavior"])
    ((operation, request),) = calls
    assert operation == "UpdateOriginAccessControl"
    assert request["IfMatch"]
    assert request[field] == result


def test_undeclared_root_object_and_headers_policy_are_removed() -> None:
    config = build_config()
    desired = convert_to_template(config)
    del desired["DefaultRootObject"]
    config["DefaultCacheBehavior"]["ResponseHeadersPolicyId"] = OTHER_POLICY

    ((_, request),) = capture_writes(
        make_record("CloudFront::Distribution", {"DistributionConfig": desired}, physical_id="E1"),
        {"GetDistributionConfig": {"DistributionConfig": config, "ETag": "1"}},
        {"DistributionConfig": desired},
    )

    assert request["DistributionConfig"]["DefaultRootObject"] == ""
    assert "ResponseHeadersPolicyId" not in request["DistributionConfig"]["DefaultCacheBehavior"]


def test_removed_description_of_an_access_control_is_sent_empty() -> None:
    field = "OriginAccessControlConfig"
    config = {
        "Name": "site",
        "SigningProtocol": "sigv4",
        "SigningBehavior": "always",
        "OriginAccessControlOriginType": "s3",
    }
    found = {"ETag": "1", "OriginAccessControl": {"Id": "E1", field: config | {"Description": "by hand"}}}
    record = make_record("CloudFront::OriginAccessControl", physical_id="E1")
    ((_, request),) = capture_writes(record, {"GetOriginAccessControl": found}, {field: config})
    assert request[field] == config | {"Description": ""}
