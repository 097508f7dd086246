"""Deploys that change one part of a property keep the findings and acceptances of its other parts."""

import json
from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.core.model import LiveResource
from tests.support.handlers.scanner import ScannerHarness
from tests.support.handlers.shop_stack import LONG_AGO, ShopStack, drift, get_changes, shop

__all__ = ["shop"]

Deploy = Callable[..., dict[str, Any]]
KEY = "arn:aws:kms:us-east-1:123456789012:key/1234abcd-12ab-34cd-56ef-1234567890a{}".format


@pytest.fixture
def deploy(shop: ShopStack, monkeypatch: pytest.MonkeyPatch) -> Deploy:
    """Return a function that deploys one resource, captures `live`, and returns the next scan's changes."""

    def run(kind: str, template: Any, live: Any, *, capture: bool = True) -> dict[str, Any]:
        monkeypatch.setattr("driftwarden.scan.resource.scanner.run_read", lambda _: LiveResource(live))
        monkeypatch.setattr("driftwarden.scan.resource.scanner.find_parent_type", lambda _: None)
        row = {"resourceType": f"AWS::{kind}", "physicalId": "app", "properties": template}
        shop.rows.clear()
        shop.rows["App"] = row | ({"observedProperties": live} if capture else {})
        shop.write_state(LONG_AGO + shop.scans)
        return get_changes(shop.scan())

    return run


def pairs(name: str, **values: str) -> dict[str, Any]:
    return {name: [{"Key": key, "Value": value} for key, value in values.items()]}


def tags(**values: str) -> dict[str, Any]:
    return pairs("Tags", **values)


@pytest.mark.parametrize(
    ("kind", "build"),
    [
        ("SQS::Queue", tags),
        ("Lambda::Function", lambda **values: {"Environment": {"Variables": values}}),
        ("Glue::Database", lambda **values: {"DatabaseInput": {"Name": "app", "Parameters": values}}),
        ("RDS::DBParameterGroup", lambda **values: {"Parameters": values}),
    ],
)
def test_added_entry_survives_a_deploy_of_another(deploy: Deploy, kind: str, build: Any) -> None:
    assert not deploy(kind, build(a="1", b="1"), build(a="1", b="1"))
    assert not deploy(kind, build(a="2", c="1"), build(a="2", c="1"))
    assert deploy(kind, build(a="3"), build(a="3", hand="1"))
    assert not deploy(kind, build(a="3", hand="1"), build(a="3", hand="1"))


def test_edited_attribute_survives_deploys_of_another(deploy: Deploy) -> None:
    kind, name = "ElasticLoadBalancingV2::LoadBalancer", "LoadBalancerAttributes"
    assert not deploy(kind, pairs(name, a="1", b="1"), pairs(name, a="1", b="1"))
    assert not deploy(kind, pairs(name, a="2"), pairs(name, a="2", b="0"))
    for value in "34":
        changes = deploy(kind, pairs(name, a=value), pairs(name, a=value, b="hand"))
        assert changes == {f"App.{name}.b": ("0", "hand")}
    assert not deploy(kind, pairs(name, a="5"), pairs(name, a="5", b="0"))


def test_deploy_resets_only_the_object_that_it_changes(deploy: Deploy) -> None:
    def build(certificate: dict[str, Any], **fields: str) -> dict[str, Any]:
        return {"DistributionConfig": {"ViewerCertificate": certificate, **fields}}

    kind, old, new = "CloudFront::Distribution", {"AcmCertificateArn": "a"}, {"AcmCertificateArn": "b"}
    deploy(kind, build(old), build(old | {"MinimumProtocolVersion": "TLSv1"}, HttpVersion="http2"))
    live = build(new | {"MinimumProtocolVersion": "TLSv1.2_2021"}, HttpVersion="http1.1")
    assert deploy(kind, build(new), live).keys() == {"App.DistributionConfig.HttpVersion"}


def test_entry_that_aws_derives_from_a_deployed_one_is_quiet(deploy: Deploy) -> None:
    for url in ("https://old.example.com", "https://new.example.com"):
        template = {"ProviderDetails": {"MetadataURL": url}}
        live = {"ProviderDetails": {"MetadataURL": url, "SSORedirectBindingURI": f"{url}/sso"}}
        assert not deploy("Cognito::UserPoolIdentityProvider", template, live)


def test_accepted_tag_is_expected_until_the_template_changes_that_tag(deploy: Deploy) -> None:
    assert deploy("SQS::Queue", tags(a="1"), tags(a="hand", b="hand"))
    assert drift("--accept", "-y").status == 0
    for new in ({}, {"c": "1"}, {}):
        assert not deploy("SQS::Queue", tags(a="1", **new), tags(a="hand", b="hand", **new))
    assert deploy("SQS::Queue", tags(a="1", c="1"), tags(a="hand", b="other", c="1"))
    assert deploy("SQS::Queue", tags(a="2"), tags(a="hand", b="hand"))
    assert not deploy("SQS::Queue", tags(a="3"), tags(a="3"))


@pytest.mark.parametrize(
    ("final", "reason"), [(tags(a="2"), "overwritten"), (tags(a="1", b="1"), "declared")]
)
def test_finding_ends_as_declared_only_for_its_own_tag(
    harness: ScannerHarness, deploy: Deploy, final: Any, reason: str
) -> None:
    deploy("SQS::Queue", tags(a="1"), tags(a="1", b="1"))
    harness.alerts()
    deploy("SQS::Queue", final, final)
    (alert,) = harness.alerts()
    assert f'"{reason}"' in json.dumps(json.loads(alert["Message"])["closed"])


@pytest.mark.parametrize("capture", [True, False])
def test_outside_alias_matches_only_the_key_that_was_first_seen(deploy: Deploy, capture: bool) -> None:
    def run(alias: str, key: str) -> dict[str, Any]:
        return deploy("CloudTrail::Trail", {"KMSKeyId": alias}, {"KMSKeyId": KEY(key)}, capture=capture)

    assert not run("alias/audit", "a")
    assert run("alias/audit", "b") == {"App.KMSKeyId": (KEY("a"), KEY("b"))}
    assert not run("alias/new", "c")


def test_declared_property_removed_between_scans_stays_open_until_restored(
    shop: ShopStack, deploy: Deploy, monkeypatch: pytest.MonkeyPatch
) -> None:
    template = {"SSESpecification": {"SSEEnabled": True}}
    live = {"SSESpecification": {"SSEEnabled": True, "SSEType": "KMS", "KMSMasterKeyId": KEY("a")}}
    assert not deploy("DynamoDB::Table", template, live)
    for value in "12":
        assert deploy("DynamoDB::Table", template | tags(a=value), tags(a=value)).keys() == {
            "App.SSESpecification"
        }
    monkeypatch.setattr(
        "driftwarden.scan.resource.scanner.run_read", lambda _: LiveResource(live | tags(a="2"))
    )
    assert not get_changes(shop.scan())
    assert not deploy("DynamoDB::Table", template, live)
    assert not deploy("DynamoDB::Table", {}, {})
