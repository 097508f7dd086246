"""The changed fields of a finding, from the scanner to the email, the digest and the plan."""

from datetime import timedelta
from typing import Any

import pytest

from driftwarden.core.model import Properties
from tests.support import clock
from tests.support.memory.single_resource import SingleResource
from tests.support.notifications.digests import run_digest

NAMES = [f"rule{number}" for number in range(8)]


def build_rules(**days: int) -> Properties:
    rules = [{"Id": name, "Status": "Enabled", "ExpirationInDays": days.get(name, 365)} for name in NAMES]
    return {"LifecycleConfiguration": {"Rules": rules}}


@pytest.fixture
def bucket(monkeypatch: pytest.MonkeyPatch) -> SingleResource:
    resource = SingleResource(monkeypatch, "AWS::S3::Bucket", build_rules())
    assert resource.scan(build_rules()) == []
    return resource


def list_names(finding: dict[str, Any]) -> list[str]:
    return [line.partition("[")[2].partition("]")[0] for line in finding["fields"]]


def test_most_severe_fields_are_shown_and_the_others_counted(bucket: SingleResource) -> None:
    (finding,) = bucket.scan(build_rules(**dict.fromkeys(NAMES[:7], 400), rule7=1))
    assert (list_names(finding), finding["fieldsMore"]) == (["rule7", *NAMES[:4]], 3)
    assert "ExpirationInDays: 365 -> 400\n  ... and 3 more changes\n" in bucket.email


def test_last_edit_comes_first_among_equally_severe_ones(bucket: SingleResource) -> None:
    bucket.scan(build_rules(rule0=1, rule1=400))
    (finding,) = bucket.scan(build_rules(rule0=1, rule1=400, rule5=2, rule6=401))
    assert list_names(finding) == ["rule5", "rule0", "rule6", "rule1"]
    assert "Rules[rule5].ExpirationInDays is now 2" in finding["summary"]


def test_weekly_digest_has_the_fields_of_an_open_finding(bucket: SingleResource) -> None:
    bucket.scan(build_rules(rule3=17))
    texts = [
        alert["text"]
        for days in range(8)
        for alert in run_digest(bucket.account, clock.START + timedelta(days=days))
    ]
    assert "\n    LifecycleConfiguration.Rules[rule3].ExpirationInDays: 365 -> 17\n" in "".join(texts)


def test_plan_shows_the_undeclared_field_that_its_write_drops(bucket: SingleResource) -> None:
    edited = build_rules(rule3=17)
    edited["LifecycleConfiguration"]["Rules"][3]["Prefix"] = "tmp/"
    bucket.live = edited
    lines = [line.strip() for line in bucket.run("drift", "--revert", "--dry-run").out.splitlines()]
    start = lines.index("+/- LifecycleConfiguration.Rules:") + 1
    assert lines[start : start + 2] == [
        "LifecycleConfiguration.Rules[rule3].ExpirationInDays: 17 -> 365",
        'LifecycleConfiguration.Rules[rule3].Prefix: removes "tmp/"',
    ]


def test_value_is_masked_if_the_same_edit_gave_its_pair_a_secret_name(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def build(name: str, **fields: str) -> Properties:
        parameter = {"ParameterName": name, "ApplyType": "static", "Source": "user"}
        return {"Parameters": [parameter | fields]}

    group = SingleResource(monkeypatch, "AWS::Redshift::ClusterParameterGroup", build("mode"))
    group.scan(build("mode", ParameterValue="x"))
    (finding,) = group.scan(build("db_password", ParameterValue="KANARIpw1"))
    assert "KANARI" not in f"{finding} {group.email} {group.account.objects}"
    assert 'ParameterValue: "***" (a masked part changed)' in group.email
