"""No critical value is adopted at a first read, after a replacement or an upgrade, or as AWS's own."""

from dataclasses import replace
from typing import Any

import pytest

from driftwarden.core.rules.ignore_rules import SeverityRule
from driftwarden.core.severity import SeverityLevel
from driftwarden.resources import registry
from tests.support.scan.captures import SOURCES, WatchedResource
from tests.support.scanners import make_record

SETTINGS, TTL = "CacheBehaviorSettings", "CacheBehaviorSettings.DefaultTTL"
DECLARED = {SETTINGS: {"MaximumTTL": 600}}
FOREIGN_ROTATOR = "arn:aws:lambda:us-east-1:999988887777:function:rotate"


def build_rule(path: str, value: Any = None) -> SeverityRule:
    conditions = () if value is None else (((), value),)
    return SeverityRule(
        number=1,
        line=1,
        stack="*",
        logical_id="*",
        resource_type="*",
        path=tuple(path.split(".")),
        reason="our policy",
        level=SeverityLevel.CRITICAL,
        conditions=conditions,
    )


def with_ttl(seconds: int) -> dict[str, Any]:
    return {SETTINGS: {"MaximumTTL": 600, "DefaultTTL": seconds}}


def create(kind: str, declared: Any, live: Any, *rules: SeverityRule) -> WatchedResource:
    resource = WatchedResource("cloudformation", make_record(kind, declared), live)
    resource.critical_rules = list(rules)
    return resource


def create_distribution(*rules: SeverityRule) -> WatchedResource:
    return create("Lightsail::Distribution", DECLARED, with_ttl(60), *rules)


def replace_resource(resource: WatchedResource, live: Any) -> None:
    resource.deploy(resource.record.properties, live)
    resource.record = replace(resource.record, source_id="second")


def list_reasons(resource: WatchedResource) -> list[str]:
    assert resource.snapshot
    return [origin.reason for origin in resource.snapshot.origins]


class TestNewResource:
    @pytest.mark.parametrize("rule", [build_rule(TTL), build_rule(TTL, 90)])
    def test_value_that_aws_may_have_chosen_is_adopted_with_a_reason(self, rule: SeverityRule) -> None:
        distribution = create_distribution(rule)
        assert distribution.scan() == []
        assert distribution.explain()[TTL] == "adopted"
        assert list_reasons(distribution) == ["The first scan found this value, which AWS may have chosen."]

    def test_value_that_an_entry_names_is_reported(self) -> None:
        distribution = create_distribution(build_rule(TTL, 60))
        assert distribution.scan() == distribution.scan() == [TTL]

    def test_public_database_of_the_default_vpc_is_no_finding(self) -> None:
        assert create("RDS::DBInstance", {}, {"PubliclyAccessible": True}).scan() == []

    @pytest.mark.parametrize("source", SOURCES)
    def test_critical_watched_value_is_reported_until_it_is_undone(self, source: str) -> None:
        secret = WatchedResource(source, make_record("SecretsManager::Secret", {}), {})
        secret.responses = {"main": {"RotationEnabled": True, "RotationLambdaARN": FOREIGN_ROTATOR}}
        assert secret.scan() == secret.scan() == ["Rotation"]
        secret.responses = {"main": {}}
        assert secret.scan() == []

    @pytest.mark.parametrize(("value", "paths"), [(None, []), ("dopt-1", ["DhcpOptionsId"])])
    def test_harmless_watched_value_needs_an_entry_that_names_it(
        self, value: str | None, paths: list[str]
    ) -> None:
        vpc = create("EC2::VPC", {}, {}, build_rule("DhcpOptionsId", value))
        vpc.responses = {"main": {"DhcpOptionsId": "dopt-1"}}
        assert vpc.scan() == vpc.scan() == paths


class TestReplacedResource:
    @pytest.mark.parametrize(
        ("seconds", "rules", "paths"),
        [(90, [build_rule(TTL)], [TTL]), (60, [build_rule(TTL)], []), (90, [], [])],
    )
    def test_critical_change_is_reported(
        self, seconds: int, rules: list[SeverityRule], paths: list[str]
    ) -> None:
        distribution = create_distribution(*rules)
        distribution.scan()
        replace_resource(distribution, with_ttl(seconds))
        assert distribution.scan() == distribution.scan() == paths
        assert distribution.explain(with_ttl(seconds))[TTL] == ("drift" if paths else "adopted")

    @pytest.mark.parametrize(("declared", "paths"), [({}, ["Description"]), ({"Description": "ours"}, [])])
    def test_critical_value_that_the_old_resource_lacked_is_reported(
        self, declared: dict[str, str], paths: list[str]
    ) -> None:
        source = {"Source": "orders"}
        pipe = create("Pipes::Pipe", source | declared, source | declared, build_rule("Description"))
        assert pipe.scan() == []
        pipe.deploy(source, source | {"Description": "edited"})
        pipe.record = replace(pipe.record, source_id="second")
        assert pipe.scan() == pipe.scan() == paths

    @pytest.mark.parametrize(("options", "paths"), [("dopt-1", []), ("dopt-2", ["DhcpOptionsId"])])
    def test_critical_change_of_a_watched_value_is_reported(self, options: str, paths: list[str]) -> None:
        vpc = create("EC2::VPC", {}, {}, build_rule("DhcpOptionsId"))
        vpc.responses = {"main": {"DhcpOptionsId": "dopt-1"}}
        assert vpc.scan() == []
        replace_resource(vpc, {})
        vpc.responses = {"main": {"DhcpOptionsId": options}}
        assert vpc.scan() == vpc.scan() == paths

    def test_database_that_became_public_is_reported_until_it_is_private(self) -> None:
        database = create("RDS::DBInstance", {}, {"PubliclyAccessible": False})
        database.scan()
        replace_resource(database, {"PubliclyAccessible": True})
        assert database.scan() == ["PubliclyAccessible"]
        assert database.scan({"PubliclyAccessible": False}) == []

    @pytest.mark.parametrize(
        ("principal", "is_reported"), [("*", True), ("arn:aws:iam::111122223333:role/b", False)]
    )
    def test_unknown_value_is_compared_with_that_of_the_old_resource(
        self, principal: str, is_reported: bool
    ) -> None:
        def trust(principal: str) -> dict[str, Any]:
            statement = {"Effect": "Allow", "Principal": {"AWS": principal}, "Action": "sts:AssumeRole"}
            return {"AssumeRolePolicyDocument": {"Version": "2012-10-17", "Statement": [statement]}}

        role = create("IAM::Role", trust("***"), trust("arn:aws:iam::111122223333:role/a"))
        leaf = ("AssumeRolePolicyDocument", "Statement", 0, "Principal", "AWS")
        role.record = replace(role.record, no_echo_leaves=(leaf,))
        assert role.scan() == []
        replace_resource(role, trust(principal))
        assert bool(role.scan()) == bool(role.scan()) == is_reported


@pytest.mark.parametrize("is_critical", [True, False])
class TestChangeOutsideDeploys:
    def test_value_in_a_new_format(self, monkeypatch: pytest.MonkeyPatch, is_critical: bool) -> None:
        instance = create(
            "EC2::Instance", {}, {"SubnetId": "subnet-1", "PrivateDnsNameOptions": {"Kind": "a"}}
        )
        instance.critical_rules = [build_rule("PrivateDnsNameOptions.Kind")] * is_critical
        assert instance.scan() == []
        spec = registry.get_declaration("AWS::EC2::Instance")
        assert spec
        monkeypatch.setitem(spec.read_formats, "PrivateDnsNameOptions", 9)
        instance.scan({"SubnetId": "subnet-1", "PrivateDnsNameOptions": {"Kind": "b"}})
        self.check(instance, "PrivateDnsNameOptions.Kind", "A scan read this value", is_critical)

    def test_field_that_aws_has_introduced(self, is_critical: bool) -> None:
        queue = create("SQS::Queue", {}, {})
        queue.critical_rules = [build_rule("Tier")] * is_critical
        assert queue.scan() == []
        queue.scan({"Tier": "gold"})
        self.check(queue, "Tier", "AWS has introduced this field", is_critical)

    @staticmethod
    def check(resource: WatchedResource, path: str, reason: str, is_critical: bool) -> None:
        assert resource.scan() == [path] * is_critical
        assert resource.explain()[path] == ("drift" if is_critical else "adopted")
        assert any(text.startswith(reason) for text in list_reasons(resource))


def test_open_finding_is_not_adopted_as_a_new_field() -> None:
    queue = create("SQS::Queue", {}, {}, build_rule("Tier"))
    queue.scan()
    assert queue.scan({"Tier": "gold"}) == ["Tier"]
    queue.critical_rules = []
    assert queue.scan() == queue.scan() == ["Tier"]
    assert "already has an open finding" in list_reasons(queue)[0]


def test_critical_field_whose_value_aws_can_choose_is_reported_if_it_appears() -> None:
    database = create("RDS::DBInstance", {}, {})
    database.scan()
    assert database.scan({"PubliclyAccessible": True}) == database.scan() == ["PubliclyAccessible"]
    assert "counts as an edit" in list_reasons(database)[0]
