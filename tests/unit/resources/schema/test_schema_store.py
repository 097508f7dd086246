"""Tests for the bundled CloudFormation registry schemas."""

import re

from driftwarden.resources.schema.store import get_schema, list_known_types


def test_public_types_are_included() -> None:
    assert len(list_known_types()) > 1500
    assert {"AWS::S3::Bucket", "AWS::Lambda::Function", "AWS::IAM::Role"} <= list_known_types()


def test_unknown_type_has_no_schema() -> None:
    assert get_schema("AWS::Unheard::Of") is None


def test_bucket_schema() -> None:
    bucket = get_schema("AWS::S3::Bucket")
    assert bucket is not None
    assert bucket.identifier == ("BucketName",)
    assert bucket.tag_property == "Tags"
    assert ("Arn",) in bucket.read_only
    assert ("AccessControl",) in bucket.write_only
    assert ("BucketName",) in bucket.create_only
    assert ("LifecycleConfiguration", "Rules", "*", "Transition") in bucket.write_only
    assert any("Filter" in path for path in bucket.transforms)


def test_read_actions_exclude_data_access_and_writes() -> None:
    authorizer = get_schema("AWS::IoT::Authorizer")
    assert authorizer is not None
    assert authorizer.read_actions == ("iot:DescribeAuthorizer", "iot:ListTagsForResource")
    actions = {action for name in list_known_types() for action in get_schema(name).read_actions}  # type: ignore[union-attr]
    get_schema.cache_clear()
    assert len(actions) > 1000
    assert not actions & {
        "secretsmanager:GetSecretValue",
        "s3:GetObject",
        "kms:Decrypt",
        "dynamodb:GetItem",
    }
    assert not [
        action for action in actions if "*" in action or re.search(":(Create|Put|Update|Delete)", action)
    ]


def test_order_defaults_maps_and_formats() -> None:
    role, function, key = map(get_schema, ("AWS::IAM::Role", "AWS::Lambda::Function", "AWS::KMS::Key"))
    assert role is not None
    assert function is not None
    assert key is not None
    assert role.root.get_field("ManagedPolicyArns").unordered
    layers = function.root.get_field("Layers")
    assert not layers.unordered
    assert layers.json_types == ("array",)
    assert function.root.get_field("Environment").get_field("Variables").is_map
    assert key.root.get_field("EnableKeyRotation").json_types == ("boolean",)
    assert get_schema("AWS::DynamoDB::Table").conditional_create_only  # type: ignore[union-attr]
    assert ("PricingPlan",) in get_schema("AWS::Location::Tracker").deprecated  # type: ignore[union-attr]


def test_recursive_references_are_resolved() -> None:
    acl = get_schema("AWS::WAFv2::WebACL")
    assert acl is not None
    shape = acl.root.get_field("Rules").element.get_field("Statement")
    for _ in range(4):
        shape = shape.get_field("AndStatement").get_field("Statements").element
    assert shape.get_field("GeoMatchStatement").get_field("CountryCodes").known


def test_every_entry_can_be_read() -> None:
    for name in list_known_types():
        assert re.fullmatch(r"AWS::\w+::\w+(::MODULE)?", name)
        assert get_schema(name) is not None
    get_schema.cache_clear()
