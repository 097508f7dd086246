"""Readers for Lambda permissions, function URLs and invoke configs."""

import json
from typing import Any

import pytest

from driftwarden.core.model import DeletedResource, UnsupportedResource
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live, assert_unreadable

FUNCTION = "arn:aws:lambda:eu-central-1:111122223333:function:app"


def build_policy(**statement: Any) -> dict[str, str]:
    other = {"Sid": "other", "Effect": "Allow", "Principal": "*", "Action": "lambda:InvokeFunction"}
    own = {"Sid": "own", "Effect": "Allow", "Action": "lambda:InvokeFunction", **statement}
    return {"Policy": json.dumps({"Version": "2012-10-17", "Statement": [other, own]})}


def read_permission(responses: StubResponses, read: ResourceReader, **statement: Any) -> dict[str, Any]:
    responses["lambda:GetPolicy"] = build_policy(**statement)
    return assert_live(read("AWS::Lambda::Permission", "app|own", {"FunctionName": "app"}))


def test_permission_is_one_statement_of_functions_policy(
    responses: StubResponses, read: ResourceReader
) -> None:
    assert read_permission(
        responses,
        read,
        Principal={"Service": "s3.amazonaws.com"},
        Condition={
            "ArnLike": {"AWS:SourceArn": "arn:aws:s3:::b"},
            "StringEquals": {"AWS:SourceAccount": "111122223333", "aws:PrincipalOrgID": "o-1"},
            "Bool": {"lambda:InvokedViaFunctionUrl": "true"},
        },
    ) == {
        "FunctionName": "app",
        "Action": "lambda:InvokeFunction",
        "Principal": "s3.amazonaws.com",
        "SourceArn": "arn:aws:s3:::b",
        "SourceAccount": "111122223333",
        "PrincipalOrgID": "o-1",
        "InvokedViaFunctionUrl": True,
    }


@pytest.mark.parametrize(
    ("principal", "expected"),
    [
        ("*", "*"),
        ({"Service": "sns.amazonaws.com"}, "sns.amazonaws.com"),
        ({"AWS": ["222222222222", "111122223333"]}, ["111122223333", "222222222222"]),
        ({"Service": "sns.amazonaws.com", "AWS": "*"}, ["*", "sns.amazonaws.com"]),
        ({"Federated": "cognito-identity.amazonaws.com"}, "cognito-identity.amazonaws.com"),
        ({"CanonicalUser": "x"}, "x"),
    ],
)
def test_every_principal_is_read(
    responses: StubResponses, read: ResourceReader, principal: object, expected: object
) -> None:
    assert read_permission(responses, read, Principal=principal).get("Principal") == expected


def test_list_of_one_value_is_that_value(responses: StubResponses, read: ResourceReader) -> None:
    condition = {"StringEquals": {"aws:sourcearn": ["arn:aws:s3:::b"], "AWS:SourceAccount": ["1"]}}
    assert read_permission(responses, read, Resource=[FUNCTION], Condition=condition) == {
        "FunctionName": "app",
        "Action": "lambda:InvokeFunction",
        "SourceArn": "arn:aws:s3:::b",
        "SourceAccount": "1",
    }


@pytest.mark.parametrize(
    "element",
    [
        {"Action": ["lambda:GetFunction", "lambda:InvokeFunction"]},
        {"Effect": "Deny"},
        {"Resource": f"{FUNCTION}:*"},
        {"Resource": [FUNCTION, f"{FUNCTION}:live"]},
        {"NotPrincipal": {"AWS": "111122223333"}},
        {"NotAction": "lambda:GetFunction"},
        {"NotResource": FUNCTION},
        {"Condition": {"StringEqualsIfExists": {"AWS:SourceAccount": "1"}}},
    ],
)
def test_element_that_no_template_can_declare_is_kept(
    responses: StubResponses, read: ResourceReader, element: dict[str, Any]
) -> None:
    properties = read_permission(responses, read, **element)
    assert properties == {"FunctionName": "app", "Action": "lambda:InvokeFunction", **element}


def test_repeated_statement_id_is_unreadable(responses: StubResponses, read: ResourceReader) -> None:
    responses["lambda:GetPolicy"] = {"Policy": json.dumps({"Statement": [{"Sid": "own"}] * 2})}
    result = assert_unreadable(read("AWS::Lambda::Permission", "app|own", {"FunctionName": "app"}))
    assert "2 statements" in result.reason


def test_layer_permission_is_completed_from_its_statement(
    responses: StubResponses, read: ResourceReader
) -> None:
    layer = "arn:aws:lambda:eu-central-1:111122223333:layer:tools:1"
    model = {"LayerVersionArn": layer, "Principal": "*"}
    responses["cloudcontrol:GetResource"] = {"ResourceDescription": {"Properties": json.dumps(model)}}
    condition = {"StringEquals": {"aws:PrincipalOrgID": "o-1"}}
    responses["lambda:GetLayerVersionPolicy"] = build_policy(
        Principal="*", Resource=layer, Condition=condition
    )

    live = assert_live(read("AWS::Lambda::LayerVersionPermission", f"{layer}#own", model))

    assert live == {**model, "Action": "lambda:InvokeFunction", "OrganizationId": "o-1"}


def test_missing_statement_is_deleted(responses: StubResponses, read: ResourceReader) -> None:
    responses["lambda:GetPolicy"] = build_policy()
    assert isinstance(read("AWS::Lambda::Permission", "app|lost", {"FunctionName": "app"}), DeletedResource)


@pytest.mark.parametrize("response", [{"Policy": "not json"}, {"Policy": "{}"}, {"Policy": "[]"}, {}])
def test_malformed_policy_is_unreadable(
    responses: StubResponses, read: ResourceReader, response: dict[str, str]
) -> None:
    responses["lambda:GetPolicy"] = response
    assert assert_unreadable(
        read("AWS::Lambda::Permission", "app|own", {"FunctionName": "app"})
    ).empty_response


def test_permission_without_function_is_unsupported(responses: StubResponses, read: ResourceReader) -> None:
    assert isinstance(read("AWS::Lambda::Permission", "own"), UnsupportedResource)
    assert responses.calls == []


def test_denied_policy_is_unreadable_and_names_action(responses: StubResponses, read: ResourceReader) -> None:
    responses.add_error("lambda:GetPolicy", "AccessDeniedException", status=403)
    result = assert_unreadable(read("AWS::Lambda::Permission", "app|own", {"FunctionName": "app"}))
    assert result.action == "lambda:GetPolicy"


def test_function_url_always_shows_its_cors_lists(responses: StubResponses, read: ResourceReader) -> None:
    responses["lambda:GetFunctionUrlConfig"] = {
        "AuthType": "NONE",
        "Cors": {"AllowOrigins": ["*"], "MaxAge": 0},
    }
    assert assert_live(read("AWS::Lambda::Url", FUNCTION)) == {
        "TargetFunctionArn": FUNCTION,
        "AuthType": "NONE",
        "Cors": {
            "AllowHeaders": [],
            "AllowMethods": [],
            "AllowOrigins": ["*"],
            "ExposeHeaders": [],
            "MaxAge": 0,
        },
    }


@pytest.mark.parametrize(
    ("arn", "template", "request_params"),
    [
        (FUNCTION, {}, {"FunctionName": FUNCTION}),
        (FUNCTION, {"Qualifier": "live"}, {"FunctionName": FUNCTION, "Qualifier": "live"}),
        (f"{FUNCTION}:live", {"Qualifier": "live"}, {"FunctionName": f"{FUNCTION}:live"}),
    ],
)
def test_alias_url_is_requested_with_qualifier(
    responses: StubResponses,
    read: ResourceReader,
    arn: str,
    template: dict[str, str],
    request_params: dict[str, str],
) -> None:
    responses["lambda:GetFunctionUrlConfig"] = {"AuthType": "NONE"}
    assert_live(read("AWS::Lambda::Url", arn, template))
    assert responses.get_requests("lambda:GetFunctionUrlConfig") == [request_params]


@pytest.mark.parametrize(
    ("physical_id", "qualifier", "request_params"),
    [
        ("app|live", "live", {"FunctionName": "app", "Qualifier": "live"}),
        ("app|$LATEST", "$LATEST", {"FunctionName": "app"}),
        ("app", "$LATEST", {"FunctionName": "app"}),
    ],
)
def test_invoke_config_is_named_by_its_physical_id(
    responses: StubResponses,
    read: ResourceReader,
    physical_id: str,
    qualifier: str,
    request_params: dict[str, str],
) -> None:
    responses["lambda:GetFunctionEventInvokeConfig"] = {
        "MaximumRetryAttempts": 0,
        "DestinationConfig": {"OnSuccess": {}, "OnFailure": {"Destination": "arn:aws:sqs:q"}},
    }
    assert assert_live(read("AWS::Lambda::EventInvokeConfig", physical_id)) == {
        "FunctionName": "app",
        "Qualifier": qualifier,
        "MaximumRetryAttempts": 0,
        "DestinationConfig": {"OnFailure": {"Destination": "arn:aws:sqs:q"}},
    }
    assert responses.get_requests("lambda:GetFunctionEventInvokeConfig") == [request_params]


def test_invoke_config_without_destinations_leaves_them_out(
    responses: StubResponses, read: ResourceReader
) -> None:
    responses["lambda:GetFunctionEventInvokeConfig"] = {
        "DestinationConfig": {"OnSuccess": {}, "OnFailure": {}}
    }
    assert "DestinationConfig" not in assert_live(read("AWS::Lambda::EventInvokeConfig", "app"))
