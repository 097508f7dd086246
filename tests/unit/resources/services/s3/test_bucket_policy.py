"""Reader for S3 bucket policies, including the principals that S3 rewrites."""

import json
from typing import Any

import pytest

from driftwarden.core.model import DeletedResource
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live, assert_unreadable
from tests.support.scanners import make_record

OAI_USER = "arn:aws:iam::cloudfront:user/CloudFront Origin Access Identity"


def build_statement(principal: object, **fields: Any) -> dict[str, Any]:
    created = {
        "Effect": "Allow",
        "Principal": principal,
        "Action": "s3:GetObject",
        "Resource": "arn:aws:s3:::b/*",
    }
    return {**created, **fields}


def stub_policy(responses: StubResponses, statements: object) -> None:
    document = {"Version": "2012-10-17", "Statement": statements}
    responses["s3:GetBucketPolicy"] = {"Policy": json.dumps(document)}


def read_principals(read: ResourceReader, template: object = (), **siblings: Any) -> list[Any]:
    properties = {"PolicyDocument": {"Statement": template}}
    document = assert_live(read("AWS::S3::BucketPolicy", "b", properties, siblings))["PolicyDocument"]
    return [s["Principal"] for s in document["Statement"]]


def test_bucket_policy_is_parsed(responses: StubResponses, read: ResourceReader) -> None:
    stub_policy(responses, [build_statement("*")])
    assert assert_live(read("AWS::S3::BucketPolicy", "b")) == {
        "Bucket": "b",
        "PolicyDocument": {"Version": "2012-10-17", "Statement": [build_statement("*")]},
    }


def test_single_statement_stays_object(responses: StubResponses, read: ResourceReader) -> None:
    stub_policy(responses, build_statement("*"))
    assert assert_live(read("AWS::S3::BucketPolicy", "b"))["PolicyDocument"]["Statement"] == build_statement(
        "*"
    )


@pytest.mark.parametrize("code", ["NoSuchBucket", "NoSuchBucketPolicy"])
def test_missing_bucket_or_policy_means_deleted(
    responses: StubResponses, read: ResourceReader, code: str
) -> None:
    responses.add_error("s3:GetBucketPolicy", code, status=404)
    assert isinstance(read("AWS::S3::BucketPolicy", "b"), DeletedResource)


def test_empty_policy_is_unreadable(responses: StubResponses, read: ResourceReader) -> None:
    responses["s3:GetBucketPolicy"] = {"Policy": ""}
    assert assert_unreadable(read("AWS::S3::BucketPolicy", "b")).empty_response


def test_origin_access_identity_is_siblings_canonical_user(
    responses: StubResponses, read: ResourceReader
) -> None:
    stub_policy(responses, [build_statement({"AWS": f"{OAI_USER} ESIBLING"})])
    oai = make_record(
        "CloudFront::CloudFrontOriginAccessIdentity",
        logical_id="Oai",
        physical_id="ESIBLING",
        attributes={"S3CanonicalUserId": "canonical-1"},
    )
    assert read_principals(read, Oai=oai) == [{"CanonicalUser": "canonical-1"}]


def test_external_origin_access_identity_is_cached(responses: StubResponses, read: ResourceReader) -> None:
    stub_policy(responses, [build_statement({"AWS": f"{OAI_USER} EOUTSIDE"})])
    responses["cloudfront:GetCloudFrontOriginAccessIdentity"] = {
        "CloudFrontOriginAccessIdentity": {"Id": "EOUTSIDE", "S3CanonicalUserId": "canonical-2"}
    }
    assert [read_principals(read), read_principals(read)] == [[{"CanonicalUser": "canonical-2"}]] * 2
    assert responses.get_requests("cloudfront:GetCloudFrontOriginAccessIdentity") == [{"Id": "EOUTSIDE"}]


def test_deleted_origin_access_identity_is_unchanged(responses: StubResponses, read: ResourceReader) -> None:
    stub_policy(responses, [build_statement({"AWS": f"{OAI_USER} EDELETED"})])
    responses.add_error(
        "cloudfront:GetCloudFrontOriginAccessIdentity", "NoSuchCloudFrontOriginAccessIdentity", status=404
    )
    assert read_principals(read) == [{"AWS": f"{OAI_USER} EDELETED"}]


def test_denied_origin_access_identity_is_unreadable_and_no_false_drift(
    responses: StubResponses, read: ResourceReader
) -> None:
    stub_policy(responses, [build_statement({"AWS": f"{OAI_USER} EDENIED"})])
    responses.add_error("cloudfront:GetCloudFrontOriginAccessIdentity", "AccessDenied", status=403)
    result = assert_unreadable(read("AWS::S3::BucketPolicy", "b"))
    assert result.action == "cloudfront:GetCloudFrontOriginAccessIdentity"


ORPHAN = {"AWS": "AIDAJQABLZS4A3QDU576Q"}


def test_orphaned_id_is_resolved_from_template(responses: StubResponses, read: ResourceReader) -> None:
    stub_policy(responses, [build_statement(ORPHAN)])
    template = [
        build_statement({"CanonicalUser": "c"}),
        build_statement({"CanonicalUser": "other"}, Action="s3:*"),
    ]
    assert read_principals(read, template) == [{"CanonicalUser": "c"}]


@pytest.mark.parametrize(
    "template",
    [
        [],
        [build_statement({"CanonicalUser": "c"}, Effect="Deny")],
        [build_statement({"CanonicalUser": "c"}), build_statement({"CanonicalUser": "d"})],
        [build_statement({"AWS": "arn:aws:iam::111122223333:root"})],
    ],
)
def test_orphaned_id_without_unique_match_is_unchanged(
    responses: StubResponses, read: ResourceReader, template: list[dict[str, Any]]
) -> None:
    stub_policy(responses, [build_statement(ORPHAN)])
    assert read_principals(read, template) == [ORPHAN]


@pytest.mark.parametrize(
    "principal",
    [
        {"AWS": [f"{OAI_USER} ELIST"]},
        {"AWS": "arn:aws:iam::111122223333:root"},
        {"Service": "logging.s3.amazonaws.com"},
    ],
)
def test_other_principals_are_unchanged(
    responses: StubResponses, read: ResourceReader, principal: object
) -> None:
    stub_policy(responses, [build_statement(principal)])
    assert read_principals(read, [build_statement({"CanonicalUser": "c"})]) == [principal]
