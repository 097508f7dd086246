"""CloudFront distributions: `{Quantity, Items}` wrappers become the lists of CloudFormation."""

from typing import Any

import pytest

from driftwarden.core.model import DeletedResource, LiveResource, ReadFailure
from tests.support.resources.responses import ResourceReader, StubResponses

ID = "E1EXAMPLE"
ARN = f"arn:aws:cloudfront::111122223333:distribution/{ID}"


def wrap_items(*items: Any) -> dict[str, Any]:
    return {"Quantity": len(items), "Items": list(items)}


@pytest.fixture
def distribution(responses: StubResponses) -> Any:
    responses["cloudfront:GetDistributionConfig"] = {
        "DistributionConfig": {"CallerReference": "r", "Comment": "c"}
    }
    responses["cloudfront:GetDistribution"] = {"Distribution": {"ARN": ARN}}
    responses["cloudfront:ListTagsForResource"] = {"Tags": {}}
    return responses


def read_config(distribution: Any, read: ResourceReader, **config: Any) -> Any:
    distribution["cloudfront:GetDistributionConfig"] = {"DistributionConfig": config}
    result = read("AWS::CloudFront::Distribution", ID)
    assert isinstance(result, LiveResource)
    return result.properties["DistributionConfig"]


def test_omits_caller_reference(distribution: Any, read: ResourceReader) -> None:
    assert read("AWS::CloudFront::Distribution", ID) == LiveResource({"DistributionConfig": {"Comment": "c"}})


def test_top_level_wrappers_and_names(distribution: Any, read: ResourceReader) -> None:
    result = read_config(
        distribution,
        read,
        Aliases=wrap_items("www.example.com"),
        CustomErrorResponses=wrap_items({"ErrorCode": 404}),
        IsIPV6Enabled=True,
        ViewerCertificate={
            "ACMCertificateArn": "arn",
            "SSLSupportMethod": "sni-only",
            "IAMCertificateId": "i",
        },
        Restrictions={"GeoRestriction": {"RestrictionType": "whitelist", **wrap_items("CH", "AT")}},
    )
    assert result == {
        "Aliases": ["www.example.com"],
        "CustomErrorResponses": [{"ErrorCode": 404}],
        "IPV6Enabled": True,
        "ViewerCertificate": {
            "AcmCertificateArn": "arn",
            "SslSupportMethod": "sni-only",
            "IamCertificateId": "i",
        },
        "Restrictions": {"GeoRestriction": {"RestrictionType": "whitelist", "Locations": ["CH", "AT"]}},
    }


def test_moves_cached_methods_out_of_allowed_methods(distribution: Any, read: ResourceReader) -> None:
    behavior = {
        "AllowedMethods": {
            **wrap_items("GET", "HEAD", "OPTIONS"),
            "CachedMethods": wrap_items("GET", "HEAD"),
        },
        "TrustedSigners": {"Enabled": False, "Quantity": 0},
        "FunctionAssociations": wrap_items({"EventType": "viewer-request", "FunctionARN": "f"}),
        "ForwardedValues": {
            "QueryString": True,
            "Cookies": {"Forward": "whitelist", "WhitelistedNames": wrap_items("session")},
            "Headers": wrap_items("Host"),
        },
    }
    expected = {
        "AllowedMethods": ["GET", "HEAD", "OPTIONS"],
        "CachedMethods": ["GET", "HEAD"],
        "TrustedSigners": {"Enabled": False, "Quantity": 0},
        "FunctionAssociations": [{"EventType": "viewer-request", "FunctionARN": "f"}],
        "ForwardedValues": {
            "QueryString": True,
            "Cookies": {"Forward": "whitelist", "WhitelistedNames": ["session"]},
            "Headers": ["Host"],
        },
    }
    result = read_config(
        distribution, read, DefaultCacheBehavior=behavior, CacheBehaviors=wrap_items(behavior)
    )

    assert result == {"DefaultCacheBehavior": expected, "CacheBehaviors": [expected]}


def test_origins_have_cloudformation_names_and_groups_stay_wrapped(
    distribution: Any, read: ResourceReader
) -> None:
    origin = {
        "Id": "web",
        "CustomHeaders": wrap_items({"HeaderName": "x", "HeaderValue": "1"}),
        "CustomOriginConfig": {"HTTPPort": 80, "OriginSslProtocols": wrap_items("TLSv1.2")},
    }
    result = read_config(distribution, read, Origins=wrap_items(origin), OriginGroups=wrap_items({"Id": "g"}))

    assert result == {
        "Origins": [
            {
                "Id": "web",
                "OriginCustomHeaders": [{"HeaderName": "x", "HeaderValue": "1"}],
                "CustomOriginConfig": {"HTTPPort": 80, "OriginSSLProtocols": ["TLSv1.2"]},
            }
        ],
        "OriginGroups": wrap_items({"Id": "g"}),
    }


def test_omits_only_cdk_tags(distribution: Any, read: ResourceReader) -> None:
    tags = [{"Key": "z", "Value": "1"}, {"Key": "aws:cdk:path", "Value": "p"}, {"Key": "a"}]
    distribution["cloudfront:ListTagsForResource"] = {"Tags": {"Items": tags}}

    result = read("AWS::CloudFront::Distribution", ID)

    assert isinstance(result, LiveResource)
    assert result.properties["Tags"] == [{"Key": "z", "Value": "1"}, {"Key": "a", "Value": ""}]
    assert distribution.get_requests("cloudfront:ListTagsForResource") == [{"Resource": ARN}]


def test_only_main_call_proves_deletion(distribution: Any, read: ResourceReader) -> None:
    distribution.add_error("cloudfront:GetDistribution", "NoSuchDistribution", status=404)
    assert read("AWS::CloudFront::Distribution", ID) == LiveResource({"DistributionConfig": {"Comment": "c"}})

    distribution.add_error("cloudfront:GetDistributionConfig", "NoSuchDistribution", status=404)
    assert read("AWS::CloudFront::Distribution", ID) == DeletedResource()


def test_response_without_config_is_unreadable(distribution: Any, read: ResourceReader) -> None:
    distribution["cloudfront:GetDistributionConfig"] = {}

    result = read("AWS::CloudFront::Distribution", ID)

    assert isinstance(result, ReadFailure)
    assert result.empty_response


def test_an_origin_access_identity_has_its_comment_only(
    responses: StubResponses, read: ResourceReader
) -> None:
    config = {"CallerReference": "r", "Comment": "c"}
    responses["cloudfront:GetCloudFrontOriginAccessIdentity"] = {
        "CloudFrontOriginAccessIdentity": {"Id": "E1", "CloudFrontOriginAccessIdentityConfig": config}
    }
    assert read("AWS::CloudFront::CloudFrontOriginAccessIdentity", "E1") == LiveResource(
        {"CloudFrontOriginAccessIdentityConfig": {"Comment": "c"}}
    )


def test_origin_access_control_has_all_fields(responses: StubResponses, read: ResourceReader) -> None:
    config = {"Name": "n", "SigningBehavior": "always"}
    responses["cloudfront:GetOriginAccessControl"] = {
        "OriginAccessControl": {"Id": "E1", "OriginAccessControlConfig": config}
    }
    assert read("AWS::CloudFront::OriginAccessControl", "E1") == LiveResource(
        {
            "OriginAccessControlConfig": {
                "Name": "n",
                "Description": "",
                "OriginAccessControlOriginType": "",
                "SigningBehavior": "always",
                "SigningProtocol": "",
            }
        }
    )
