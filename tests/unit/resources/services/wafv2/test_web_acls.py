"""WAF web ACLs."""

from base64 import b64encode
from typing import Any

import pytest

from driftwarden.core.model import LiveResource, UnsupportedResource
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live

WEB_ACL = "AWS::WAFv2::WebACL"
ARN = "arn:aws:wafv2:eu-central-1:111122223333:regional/webacl/shop/id-1"
GLOBAL_ARN = "arn:aws:wafv2:us-east-1:111122223333:global/webacl/shop/id-1"


@pytest.fixture
def acl(responses: StubResponses) -> Any:
    responses["wafv2:GetWebACL"] = {
        "WebACL": {"Name": "shop", "DefaultAction": {"Allow": {}}, "Capacity": 1, "Id": "id-1"}
    }
    responses["wafv2:ListTagsForResource"] = {
        "TagInfoForResource": {"TagList": [{"Key": "team", "Value": "web"}]}
    }
    return responses


def read_statement(
    acl: Any, read: ResourceReader, live: dict[str, Any], declared: dict[str, Any] | None = None
) -> Any:
    acl["wafv2:GetWebACL"]["WebACL"]["Rules"] = [{"Name": "r", "Priority": 0, "Statement": live}]
    rules = [] if declared is None else [{"Statement": declared}]
    (rule,) = assert_live(read(WEB_ACL, ARN, {"Rules": rules}))["Rules"]
    return rule["Statement"]


def test_web_acl_is_read(acl: Any, read: ResourceReader) -> None:
    assert read(WEB_ACL, ARN) == LiveResource(
        {
            "Name": "shop",
            "Scope": "REGIONAL",
            "Description": "",
            "DefaultAction": {"Allow": {}},
            "CustomResponseBodies": {},
            "TokenDomains": [],
            "Rules": [],
            "Tags": [{"Key": "team", "Value": "web"}],
        }
    )
    assert acl.get_requests("wafv2:GetWebACL") == [{"Name": "shop", "Scope": "REGIONAL", "Id": "id-1"}]


def test_global_arn_uses_cloudfront_scope(acl: Any, read: ResourceReader) -> None:
    assert assert_live(read(WEB_ACL, GLOBAL_ARN))["Scope"] == "CLOUDFRONT"
    assert acl.get_requests("wafv2:GetWebACL")[0]["Scope"] == "CLOUDFRONT"


def test_non_arn_id_is_unsupported(acl: Any, read: ResourceReader) -> None:
    assert isinstance(read(WEB_ACL, "shop"), UnsupportedResource)


@pytest.mark.parametrize(
    ("result", "declared", "expected"),
    [
        (b"bot", {"SearchString": "bot"}, {"SearchString": "bot"}),
        (b"bot", {"SearchString": "old"}, {"SearchString": "bot"}),
        (b"bot", None, {"SearchString": "bot"}),
        (b"bot", {"SearchStringBase64": "Ym90"}, {"SearchStringBase64": "Ym90"}),
        (b"bot", {"SearchStringBase64": "b2xk"}, {"SearchStringBase64": "Ym90"}),
        (b"bot", {"SearchStringBase64": "%"}, {"SearchStringBase64": "Ym90"}),
        (b"\xff\xfe", None, {"SearchStringBase64": b64encode(b"\xff\xfe").decode()}),
    ],
)
def test_search_string_follows_template_encoding(
    acl: Any, read: ResourceReader, result: bytes, declared: Any, expected: Any
) -> None:
    live = {"ByteMatchStatement": {"SearchString": result, "PositionalConstraint": "EXACTLY"}}
    template = None if declared is None else {"ByteMatchStatement": declared}
    created = read_statement(acl, read, live, template)
    assert created == {"ByteMatchStatement": {"PositionalConstraint": "EXACTLY", **expected}}


def test_statements_are_converted_at_every_depth(acl: Any, read: ResourceReader) -> None:
    match = {"ByteMatchStatement": {"SearchString": b"x"}}
    declared = {"OrStatement": {"Statements": [{}, {"ByteMatchStatement": {"SearchStringBase64": "eA=="}}]}}
    live = {"OrStatement": {"Statements": [{"IPSetReferenceStatement": {"ARN": "arn:ips"}}, match]}}
    assert read_statement(acl, read, live, declared) == {
        "OrStatement": {
            "Statements": [
                {"IPSetReferenceStatement": {"Arn": "arn:ips"}},
                {"ByteMatchStatement": {"SearchStringBase64": "eA=="}},
            ]
        }
    }

    reference = {"RegexPatternSetReferenceStatement": {"ARN": "arn:set"}}
    limited = {
        "RateBasedStatement": {"Limit": 100, "ScopeDownStatement": {"NotStatement": {"Statement": reference}}}
    }
    created = read_statement(acl, read, limited)["RateBasedStatement"]["ScopeDownStatement"]
    assert created == {
        "NotStatement": {"Statement": {"RegexPatternSetReferenceStatement": {"Arn": "arn:set"}}}
    }


def test_acl_whose_tags_are_not_found_still_exists(acl: Any, read: ResourceReader) -> None:
    acl.add_error("wafv2:ListTagsForResource", "WAFNonexistentItemException")

    assert "Tags" not in assert_live(read(WEB_ACL, ARN))
