"""A revert beside a key that AWS never returns keeps the key, or says that it sends the template's."""

import json

import pytest

from tests.support.cases.stubbed_stack import StubbedStackCase, run_drift
from tests.support.resources.responses import responses
from tests.support.reverts.delays import skip_revert_delays
from tests.support.reverts.patches import apply_operations

__all__ = ["responses"]

KEY = "planted-Key-4821"
STORED = "{{resolve:secretsmanager:vendor}}"
UNKNOWN = {"Ref": "Missing"}
ROLE = "arn:aws:iam::123456789012:role/delivery"
BUCKET = {"RoleARN": ROLE, "BucketARN": "arn:aws:s3:::backup"}
ARN = "arn:aws:elasticloadbalancing:us-east-1:123456789012:{}/app/shop/1/2".format
PAGE = {"Type": "fixed-response", "Order": 2, "FixedResponseConfig": {"StatusCode": "200"}}


@pytest.fixture
def revert(responses, monkeypatch):
    """Revert `It`. `describe` gives the reads for a state, and the write goes to `sent`."""
    skip_revert_delays(monkeypatch)

    def run(kind, name, declared, describe, *options):
        sent = []

        def write(request):
            if "PatchDocument" in request:
                stored = responses["cloudcontrol:GetResource"]["ResourceDescription"]["Properties"]
                request = apply_operations(json.loads(stored), json.loads(request["PatchDocument"]))
            sent.append(request)
            responses.update(describe(is_edited=False))
            return {} if "ListenerArn" in request and "Priority" not in request else DONE

        StubbedStackCase(
            name=kind,
            why="",
            resourceType=f"AWS::{kind}",
            physicalId=name,
            properties=declared,
            responses=describe(is_edited=True),
        ).deploy(responses, monkeypatch)
        responses["cloudcontrol:UpdateResource"] = responses["elbv2:ModifyListener"] = write
        responses["secretsmanager:GetSecretValue"] = {"SecretString": KEY}
        responses["secretsmanager:ListSecretVersionIds"] = {"Versions": []}
        result = run_drift("--revert", "--yes", *options)
        for text in (KEY, "botocore", "TypeError"):
            assert text not in result.output
        return result, sent

    return run


DONE = {"ProgressEvent": {"OperationStatus": "SUCCESS", "RequestToken": "token"}}


def stored_as(**model):
    return {"cloudcontrol:GetResource": {"ResourceDescription": {"Properties": json.dumps(model)}}}


def revert_stream(revert, kind, returned, declared):
    def describe(is_edited):
        live = returned | {"RoleARN": ROLE, "RetryOptions": {"DurationInSeconds": 9 if is_edited else 60}}
        destination = {f"{kind}DestinationDescription": live | {"S3DestinationDescription": BUCKET}}
        stream = {"DeliveryStreamName": "logs", "Destinations": [destination]}
        model = {f"{kind}DestinationConfiguration": live | {"S3Configuration": BUCKET}}
        return {
            "firehose:DescribeDeliveryStream": {"DeliveryStreamDescription": stream},
            "firehose:ListTagsForDeliveryStream": {"Tags": []},
            **stored_as(DeliveryStreamName="logs", **model),
        }

    common = {"RoleARN": ROLE, "RetryOptions": {"DurationInSeconds": 60}, "S3Configuration": BUCKET}
    template = {f"{kind}DestinationConfiguration": returned | declared | common}
    result, sent = revert("KinesisFirehose::DeliveryStream", "logs", template, describe)
    return result, [model[f"{kind}DestinationConfiguration"] for model in sent]


def revert_endpoint(revert, key):
    url = {"Url": "https://intake.example.com"}
    declared = {"EndpointConfiguration": url | {"AccessKey": key}}
    return revert_stream(revert, "HttpEndpoint", {"EndpointConfiguration": url}, declared)


@pytest.mark.parametrize("key", [KEY, STORED])
def test_endpoint_key_is_sent_again_and_the_plan_says_so(revert, key):
    result, (sent,) = revert_endpoint(revert, key)
    assert result.status == 0, result.output
    assert sent["EndpointConfiguration"]["AccessKey"] == KEY
    assert "AccessKey, so the update sends the template's value" in result.out


def test_revert_is_refused_without_the_endpoint_key(revert):
    result, sent = revert_endpoint(revert, UNKNOWN)
    assert (result.status, sent) == (2, [])
    assert "AccessKey is write-only and its value is unknown" in result.out


@pytest.mark.parametrize("key", [KEY, STORED, UNKNOWN])
def test_redshift_password_is_kept(revert, key):
    """UpdateDestination reference: "the existing values are retained" for omitted parameters."""
    returned = {"ClusterJDBCURL": "jdbc:redshift://a", "Username": "a", "CopyCommand": {"DataTableName": "a"}}
    result, (sent,) = revert_stream(revert, "Redshift", returned, {"Password": key})
    assert result.status == 0, result.output
    assert "Password" not in sent


def revert_connection(revert, returned, declared):
    def describe(is_edited):
        live = {"Name": "db", "ConnectionType": "JDBC", "Description": "b" if is_edited else "a", **returned}
        return {
            "glue:GetConnection": {"Connection": live},
            **stored_as(CatalogId="123456789012", Name="db", ConnectionInput=live),
        }

    settings = {"Name": "db", "ConnectionType": "JDBC", "Description": "a", **declared}
    template = {"CatalogId": "123456789012", "ConnectionInput": settings}
    result, sent = revert("Glue::Connection", "db", template, describe)
    return result, [model["ConnectionInput"] for model in sent]


def declare_credentials(key):
    basic = {"Username": "a", "Password": key}
    return {
        "AuthenticationConfiguration": {
            "AuthenticationType": "BASIC",
            "BasicAuthenticationCredentials": basic,
        }
    }


@pytest.mark.parametrize("key", [KEY, STORED])
@pytest.mark.parametrize("returned", [{}, {"ENCRYPTED_PASSWORD": "AQICAH"}], ids=["hidden", "encrypted"])
def test_connection_password_is_sent_again_and_the_plan_says_so(revert, key, returned):
    """UpdateConnection reference: the input "redefines the connection"."""
    result, (sent,) = revert_connection(
        revert,
        {"ConnectionProperties": {"USERNAME": "a", **returned}},
        {"ConnectionProperties": {"USERNAME": "a", "PASSWORD": key}},
    )
    assert result.status == 0, result.output
    if returned:
        assert sent["ConnectionProperties"] == {"USERNAME": "a", **returned}
    else:
        assert sent["ConnectionProperties"] == {"USERNAME": "a", "PASSWORD": KEY}
        assert "PASSWORD, so the update sends the template's value" in result.out


@pytest.mark.parametrize("key", [KEY, STORED])
def test_connection_credentials_are_sent_again_and_the_plan_says_so(revert, key):
    result, (sent,) = revert_connection(revert, {}, declare_credentials(key))
    assert result.status == 0, result.output
    assert sent["AuthenticationConfiguration"] == declare_credentials(KEY)["AuthenticationConfiguration"]
    assert "AuthenticationConfiguration, so the update sends the template's value" in result.out


@pytest.mark.parametrize(
    "declared", [declare_credentials(UNKNOWN), {"ConnectionProperties": {"PASSWORD": UNKNOWN}}]
)
def test_revert_is_refused_without_the_connections_password(revert, declared):
    result, sent = revert_connection(revert, {}, declared)
    assert (result.status, sent) == (2, []), result.output


def build_login(**fields):
    names = ("Issuer", "AuthorizationEndpoint", "TokenEndpoint", "UserInfoEndpoint")
    config = dict.fromkeys(names, "https://id.example") | {"ClientId": "shop", "Scope": "openid"}
    config |= {"SessionTimeout": 3600, **fields}
    return [{"Type": "authenticate-oidc", "Order": 1, "AuthenticateOidcConfig": config}, PAGE]


@pytest.fixture(params=["listener", "rule"])
def revert_login(request, revert):
    """Revert the edited actions. Return the result, and the fields about the secret that were sent."""

    def run(key, edited):
        listener = {"LoadBalancerArn": ARN("loadbalancer"), "Port": 443, "Protocol": "HTTPS"}
        rule = {"Priority": 1, "Conditions": [{"Field": "path-pattern", "Values": ["/a"]}]}

        def describe(is_edited):
            actions = edited if is_edited else build_login()
            return {
                "elbv2:DescribeListeners": {"Listeners": [listener | {"DefaultActions": actions}]},
                "elbv2:DescribeListenerAttributes": {"Attributes": []},
                "elbv2:DescribeListenerCertificates": {"Certificates": []},
                "elbv2:DescribeRules": {"Rules": []},
                "elbv2:DescribeTags": {"TagDescriptions": [{"Tags": []}]},
                **stored_as(RuleArn=ARN("listener-rule"), Actions=actions, **rule),
            }

        kind, arn, name, settings = "Listener", ARN("listener"), "DefaultActions", listener
        if request.param == "rule":
            kind, name, settings = "ListenerRule", "Actions", rule | {"ListenerArn": arn}
            arn = ARN("listener-rule")
        template = settings | {name: build_login(ClientSecret=key)}
        result, sent = revert(
            f"ElasticLoadBalancingV2::{kind}", arn, template, describe, "--only", f"It:{name}"
        )
        configs = [item[name][0]["AuthenticateOidcConfig"] for item in sent]
        return result, [{k: v for k, v in item.items() if "ClientSecret" in k} for item in configs]

    return run


@pytest.mark.parametrize("key", [KEY, STORED, UNKNOWN])
def test_oidc_client_keeps_its_secret(revert_login, key):
    result, sent = revert_login(key, build_login(Scope="email"))
    assert (result.status, sent) == (0, [{"UseExistingClientSecret": True}]), result.output
    assert "template's value" not in result.out


@pytest.mark.parametrize("key", [KEY, STORED, UNKNOWN])
def test_oidc_secret_that_is_kept_does_not_reopen_access(revert_login, key):
    result, sent = revert_login(key, build_login(SessionTimeout=604800))
    assert (result.status, sent) == (0, [{"UseExistingClientSecret": True}]), result.output
    assert "REOPEN ACCESS" not in result.out, result.out


OTHER_CLIENTS = [build_login(ClientId="other"), [PAGE | {"Order": 1}]]


@pytest.mark.parametrize("key", [KEY, STORED])
@pytest.mark.parametrize("edited", OTHER_CLIENTS, ids=["replaced", "removed"])
def test_restored_oidc_client_gets_the_templates_secret(revert_login, key, edited):
    result, sent = revert_login(key, edited)
    assert (result.status, sent) == (0, [{"ClientSecret": KEY}]), result.output
    assert "ClientSecret, so the update sends the template's value" in result.out
    assert key != STORED or "REOPEN ACCESS" in result.out


@pytest.mark.parametrize("edited", OTHER_CLIENTS, ids=["replaced", "removed"])
def test_oidc_client_is_not_restored_without_its_secret(revert_login, edited):
    result, sent = revert_login(UNKNOWN, edited)
    assert (result.status, sent) == (2, []), result.output
