"""Undeclared values are compared with the snapshot of the last deploy, for both sources."""

from dataclasses import replace
from datetime import date
from typing import Any, ClassVar

import pytest

from driftwarden.core.findings import ExpectedFrom
from driftwarden.core.model import UNKNOWN, ResourceState, UnknownValue
from driftwarden.core.unknown_values import format_unknown
from driftwarden.resources import registry
from driftwarden.resources.schema.store import was_path_known
from driftwarden.resources.spec.types import ResourceType
from driftwarden.secrets.resolve.required_reads import get_record_tokens
from tests.support.scan.captures import SOURCES, WatchedResource
from tests.support.scanners import make_record

both_sources = pytest.mark.parametrize("source", SOURCES)

TAGS = {"Tags": [{"Key": "release", "Value": "2"}]}
SECRET = "Zq7c41be09d3f5a8x2Lm6Tt0"
JOBS, MAIL = ({"Id": name, "Arn": f"arn:aws:sqs:us-east-1:111122223333:{name}"} for name in ("jobs", "mail"))
NO_RETRIES = {"RetryPolicy": {"MaximumRetryAttempts": 0}}
FILLED_IN = {"RetryPolicy": {"MaximumRetryAttempts": 185}}
TIDY = {"Id": "tidy", "Status": "Enabled", "AbortIncompleteMultipartUpload": {"DaysAfterInitiation": 7}}
LOGS = {"Id": "logs", "Status": "Enabled", "Prefix": "logs/", "ExpirationInDays": 30}
RULES = "LifecycleConfiguration.Rules"


def watch(source: str, kind: str, declared: Any, live: Any = None, **fields: Any) -> WatchedResource:
    resource = WatchedResource(source, make_record(kind, declared, **fields), live or declared)
    assert resource.scan() == []
    return resource


def lifecycle(*rules: Any) -> dict[str, Any]:
    return {"LifecycleConfiguration": {"Rules": list(rules)}}


def targets(*items: Any) -> dict[str, Any]:
    return {"Targets": list(items)}


class TestListElements:
    @both_sources
    def test_added_field_is_open_until_it_is_removed(self, source: str) -> None:
        bucket = watch(source, "S3::Bucket", lifecycle(TIDY, LOGS))
        assert bucket.scan(lifecycle(TIDY | {"ExpirationInDays": 1}, LOGS)) == bucket.scan() == [RULES]
        assert bucket.scan(lifecycle(TIDY, LOGS)) == []

    def test_finding_shows_the_stored_element(self) -> None:
        rule = watch("cloudformation", "Events::Rule", targets(JOBS, MAIL))
        rule.scan(targets(MAIL, JOBS | NO_RETRIES))
        (item,) = rule.differences
        assert (item.expected, item.expected_from, item.revertible) == (
            [MAIL, JOBS],
            ExpectedFrom.SNAPSHOT,
            False,
        )

    @both_sources
    def test_order_does_not_matter_if_one_declaration_contains_another(self, source: str) -> None:
        short = {"Event": "s3:ObjectCreated:*", "Queue": JOBS["Arn"]}
        long = short | {"Filter": {"S3Key": {"Rules": [{"Name": "suffix", "Value": ".png"}]}}}
        declared, first, second = (
            {"NotificationConfiguration": {"QueueConfigurations": items}}
            for items in ([short, long], [long, short], [short, long])
        )
        assert watch(source, "S3::Bucket", declared, first).scan(second) == []

    @both_sources
    @pytest.mark.parametrize("is_reported", [True, False])
    def test_edit_survives_the_deploy_of_another_element(self, source: str, is_reported: bool) -> None:
        rule = watch(source, "Events::Rule", targets(JOBS))
        if is_reported:
            assert rule.scan(targets(JOBS | NO_RETRIES)) == ["Targets"]
        rule.deploy(targets(JOBS, MAIL), targets(JOBS | NO_RETRIES, MAIL))
        assert rule.scan() == rule.scan() == ["Targets"]
        assert rule.scan(targets(JOBS, MAIL)) == []

    @pytest.mark.parametrize("filled", [{}, {"Prefix": ""}])
    def test_open_finding_survives_a_list_that_is_deployed_whole(self, filled: Any) -> None:
        bucket = watch("cloudformation", "S3::Bucket", lifecycle(TIDY), lifecycle(TIDY | filled))
        edited = TIDY | filled | {"ExpirationInDays": 1}
        assert bucket.scan(lifecycle(edited)) == [RULES]
        bucket.deploy(lifecycle(TIDY, LOGS), lifecycle(edited, LOGS))
        assert bucket.scan() == bucket.scan() == [RULES]
        assert bucket.scan(lifecycle(TIDY | filled, LOGS)) == []

    @both_sources
    @pytest.mark.parametrize(
        "declared", [JOBS | NO_RETRIES, MAIL | {"Id": "jobs"}], ids=["adopts", "overwrites"]
    )
    def test_deploy_ends_the_finding(self, source: str, declared: Any) -> None:
        rule = watch(source, "Events::Rule", targets(JOBS))
        assert rule.scan(targets(JOBS | NO_RETRIES)) == ["Targets"]
        rule.deploy(targets(declared), targets(declared))
        assert rule.scan() == rule.scan() == []

    def test_edit_of_a_declared_field_does_not_hide_another(self) -> None:
        rule = watch("cloudformation", "Events::Rule", targets(JOBS))
        assert rule.scan(targets(JOBS | NO_RETRIES | {"Arn": MAIL["Arn"]})) == rule.scan() == ["Targets"]
        assert rule.scan(targets(JOBS | NO_RETRIES)) == ["Targets"]

    @both_sources
    def test_changed_attribute_is_found_and_a_new_one_is_not(self, source: str) -> None:
        def attributes(**values: str) -> dict[str, Any]:
            return {"LoadBalancerAttributes": [{"Key": k, "Value": v} for k, v in values.items()]}

        kind = "ElasticLoadBalancingV2::LoadBalancer"
        balancer = watch(source, kind, attributes(a="1"), attributes(a="1", b="1"))
        assert balancer.scan(attributes(c="1", b="1", a="1")) == []
        assert balancer.scan(attributes(c="1", b="2", a="1")) == ["LoadBalancerAttributes.b"]

    def test_element_of_another_resource_may_go(self) -> None:
        own, other = (
            {"IpProtocol": "tcp", "FromPort": port, "ToPort": port, "CidrIp": "10.0.0.0/8"}
            for port in (80, 81)
        )
        sibling = make_record("EC2::SecurityGroupIngress", other | {"GroupId": "it"}, logical_id="Rule")
        record = make_record("EC2::SecurityGroup", {"SecurityGroupIngress": [own]})
        group = WatchedResource(
            "cloudformation", record, {"SecurityGroupIngress": [own, other]}, siblings=[sibling]
        )
        assert group.scan() == group.scan(record.properties) == []


class TestDeploys:
    @both_sources
    @pytest.mark.parametrize("is_reported", [True, False])
    def test_new_property_survives_deploys_that_do_not_explain_it(
        self, source: str, is_reported: bool
    ) -> None:
        group = watch(source, "Scheduler::Schedule", {"Name": "jobs"})
        edited = {"Name": "jobs", "EndDate": "2026-02-01T00:00:00Z"}
        if is_reported:
            assert group.scan(edited) == ["EndDate"]
        for _ in range(2):
            group.deploy({"Name": "jobs"}, edited)
            assert group.scan() == ["EndDate"]
        group.deploy({"Name": "jobs", "GroupName": "default"}, edited | {"GroupName": "default"})
        assert group.scan() == ["EndDate"]
        assert group.scan({"Name": "jobs", "GroupName": "default"}) == []

    @both_sources
    def test_new_property_survives_the_deploy_of_an_unrelated_setting(self, source: str) -> None:
        schedule = watch(source, "Scheduler::Schedule", {"Name": "jobs"})
        declared = {"Name": "jobs", "ScheduleExpression": "rate(1 day)"}
        schedule.deploy(declared, declared | {"EndDate": "2026-02-01T00:00:00Z"})
        assert schedule.scan() == schedule.scan() == ["EndDate"]

    @both_sources
    def test_changed_value_survives_the_deploy_of_another_property(self, source: str) -> None:
        function = watch(source, "Lambda::Function", {"Timeout": 5}, {"Timeout": 5, "Handler": "a.run"})
        function.deploy({"Timeout": 9}, {"Timeout": 9, "Handler": "b.run"})
        assert function.scan() == ["Handler"]

    @both_sources
    def test_open_finding_survives_the_removal_of_its_declaration(self, source: str) -> None:
        function = watch(source, "Lambda::Function", {"Timeout": 5, "Handler": "a.run"})
        assert function.scan({"Timeout": 5, "Handler": "b.run"}) == ["Handler"]
        function.deploy({"Timeout": 5}, function.live)
        assert function.scan() == ["Handler"]

    def test_edit_that_is_reported_at_the_first_scan_is_not_stored(self) -> None:
        record = make_record("Events::Rule", targets(JOBS))
        rule = WatchedResource("cloudformation", record, targets(JOBS | NO_RETRIES, MAIL))
        assert rule.scan() == ["Targets"]
        assert rule.scan(targets(JOBS | FILLED_IN)) == []
        assert rule.scan(targets(JOBS | NO_RETRIES)) == ["Targets"]

    def test_failed_deploy_is_not_stored(self) -> None:
        rule = watch("cloudformation", "Events::Rule", targets(JOBS))
        before, rule.is_stable = rule.snapshot, False
        rule.deploy(targets(MAIL), targets(MAIL | NO_RETRIES))
        assert (rule.scan(), rule.snapshot) == ([], before)
        rule.is_stable = True
        rule.deploy(targets(JOBS), targets(JOBS | NO_RETRIES))
        assert rule.scan() == ["Targets"]

    def test_value_that_a_read_withholds_is_stored_later_and_then_kept(self) -> None:
        function = watch("cloudformation", "Lambda::Function", {}, {"Handler": UNKNOWN})
        assert function.scan({"Handler": "a.run"}) == function.scan({"Handler": UNKNOWN}) == []
        assert function.scan({"Handler": "b.run"}) == ["Handler"]

    def test_list_that_is_unknown_for_one_scan_keeps_its_snapshot(self) -> None:
        rule = watch("cloudformation", "Events::Rule", targets(JOBS), targets(JOBS | FILLED_IN))
        known, rule.record = rule.record, replace(rule.record, properties={"Targets": "{{unknown:List}}"})
        rule.scan()
        rule.record = known
        assert (rule.scan(), rule.scan(targets(JOBS))) == ([], ["Targets"])


class TestFieldsThatAppearLater:
    @both_sources
    @pytest.mark.parametrize(
        ("kind", "declared", "later"),
        [
            ("Events::Rule", targets(JOBS), targets(JOBS | {"LaunchedToday": "on"})),
            ("Events::Rule", {"Name": "jobs"}, {"LaunchedToday": "on"}),
            ("Events::Rule", {"Name": "jobs"}, {"Arn": "arn:aws:events:us-east-1:111122223333:rule/jobs"}),
            ("Events::Rule", {"Name": "jobs"}, {"State": "ENABLED"}),
            ("Events::EventBus", {"Name": "jobs"}, {"LogConfig": {"IncludeDetail": "NONE", "Level": "OFF"}}),
            ("Lambda::Function", {"Timeout": 5}, {"EphemeralStorage": {"Size": 512}}),
            ("Lambda::Function", {"Timeout": 5}, {"SnapStart": {"ApplyOn": "None"}}),
            ("EC2::Instance", {"ImageId": "ami-1"}, {"PrivateIpAddress": "10.0.0.4"}),
            ("EC2::Volume", {"VolumeType": "gp3"}, {"Iops": 3000}),
            (
                "Cognito::UserPoolIdentityProvider",
                {"ProviderName": "a"},
                {"AttributeMapping": {"username": "sub"}},
            ),
        ],
    )
    def test_field_that_the_service_fills_in_is_quiet(
        self, source: str, kind: str, declared: Any, later: Any
    ) -> None:
        resource = watch(source, kind, declared)
        assert resource.scan(declared | later) == resource.scan() == []
        resource.deploy(declared | TAGS, declared | later | TAGS)
        assert resource.scan() == []
        resource, setting = watch(source, kind, declared), {"Description": "New"}
        resource.deploy(declared | setting, declared | later | setting)
        assert resource.scan() == resource.scan() == []

    def test_generated_id_may_change_with_a_rollback(self) -> None:
        rule = {key: value for key, value in TIDY.items() if key != "Id"}
        bucket = watch("cloudformation", "S3::Bucket", lifecycle(rule), lifecycle(rule | {"Id": "ZmI0"}))
        bucket.deploy(lifecycle(rule), lifecycle(rule | {"Id": "NWE2"}))
        assert bucket.scan() == []

    def test_new_field_is_watched_once_it_was_seen(self) -> None:
        rule = watch("cloudformation", "Events::Rule", targets(JOBS))
        assert rule.scan(targets(JOBS | {"LaunchedToday": "on"})) == []
        assert rule.scan(targets(JOBS | {"LaunchedToday": "off"})) == ["Targets"]

    @both_sources
    @pytest.mark.parametrize(("captured", "found"), [(date(2025, 1, 1), []), (date(2025, 6, 1), ["Targets"])])
    def test_field_is_an_edit_only_if_the_schemas_of_the_snapshot_knew_it(
        self, source: str, captured: date, found: list[str], monkeypatch: pytest.MonkeyPatch
    ) -> None:
        def was_known(kind: str, path: Any, day: date) -> bool:
            return was_path_known(kind, path, day) and ("RetryPolicy" not in path or day >= date(2025, 6, 1))

        monkeypatch.setattr("driftwarden.compare.differ.objects.was_path_known", was_known)
        monkeypatch.setattr(
            "driftwarden.scan.snapshots.values.deploy_snapshots.get_schema_date", lambda: captured
        )
        assert watch(source, "Events::Rule", targets(JOBS)).scan(targets(JOBS | NO_RETRIES)) == found


class TestStoredValues:
    @both_sources
    def test_secret_in_an_element_is_hashed_and_does_not_hide_an_edit(self, source: str) -> None:
        def containers(**fields: Any) -> dict[str, Any]:
            variables = [{"Name": "DB_PASSWORD", "Value": SECRET}]
            return {"ContainerDefinitions": [{"Name": "app", "Environment": variables, **fields}]}

        task = watch(source, "ECS::TaskDefinition", containers(), containers(User="app"))
        assert task.scan() == []
        task.deploy(containers() | TAGS, containers(User="root") | TAGS)
        assert task.scan() == ["ContainerDefinitions"]
        assert task.snapshot
        assert SECRET not in task.snapshot.model_dump_json()

    @both_sources
    def test_reference_in_a_snapshot_is_not_resolved(
        self, source: str, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        queue = watch(source, "SQS::Queue", {"DelaySeconds": 1})
        assert queue.snapshot
        assert queue.snapshot.deployment
        reference = "{{resolve:secretsmanager:payroll}}"
        observed = {"Tags": [{"Key": "a", "Value": reference}], "RedrivePolicy": {reference: 1}}
        forged = {"undeclared_values": observed, "absorbed_paths": (("Tags",), ("RedrivePolicy",))}
        deployed = queue.snapshot.deployment.model_copy(update=forged)
        queue.snapshot = queue.snapshot.model_copy(update={"deployment": deployed})
        requested: list[str] = []

        def resolve_all(_: Any, record: ResourceState, *__: Any) -> dict[str, Any]:
            requested.extend(get_record_tokens(record))
            return {}

        monkeypatch.setattr("driftwarden.secrets.OfflineResolver.resolve_all", resolve_all)
        queue.scan()
        assert requested == []

    def test_unchanged_resource_is_not_compared_twice(self, monkeypatch: pytest.MonkeyPatch) -> None:
        rule = watch("cloudformation", "Events::Rule", targets(JOBS), targets(JOBS | FILLED_IN))
        before = rule.snapshot
        for name in (
            "snapshots.values.undeclared_comparison.find_differences",
            "snapshots.values.undeclared_merge.ResourceDiffer",
            "resource.hashing.mask_value",
        ):
            monkeypatch.setattr(f"driftwarden.scan.{name}", None)
        assert (rule.scan(), rule.snapshot) == ([], before)


class TestReadFormats:
    BEFORE: ClassVar = {"Name": "jobs", "Description": "a", "GroupName": "day"}
    AFTER: ClassVar = {"Name": "jobs", "Description": "b", "GroupName": "night"}

    @pytest.fixture
    def formats(self, monkeypatch: pytest.MonkeyPatch) -> dict[str, int]:
        """The format numbers of schedules, which a test raises as a release would."""
        formats: dict[str, int] = {}
        original = registry.get_declaration
        spec = ResourceType(name="AWS::Scheduler::Schedule", read_formats=formats)
        monkeypatch.setattr(registry, "get_declaration", lambda n: spec if n == spec.name else original(n))
        return formats

    @pytest.mark.parametrize("is_deployed", [False, True])
    @pytest.mark.parametrize(
        ("raised", "reported"),
        [
            ({}, ["Description", "GroupName"]),
            ({"Description": 1}, ["GroupName"]),
            ({"*": 1}, []),
        ],
    )
    def test_only_properties_with_a_new_number_are_stored_again(
        self, formats: dict[str, int], raised: dict[str, int], reported: list[str], is_deployed: bool
    ) -> None:
        schedule = watch("cloudformation", "Scheduler::Schedule", {"Name": "jobs"}, self.BEFORE)
        formats |= raised
        if is_deployed:
            schedule.deploy({"Name": "jobs"}, self.AFTER)
        assert schedule.scan(self.AFTER) == schedule.scan() == reported
        assert "Description" in schedule.scan(self.AFTER | {"Description": "c"})

    @pytest.mark.parametrize("name", ["EndDate", "*"])
    def test_open_finding_survives(self, formats: dict[str, int], name: str) -> None:
        schedule = watch("cloudformation", "Scheduler::Schedule", {"Name": "jobs"})
        assert schedule.scan({"Name": "jobs", "EndDate": "2026-02-01T00:00:00Z"}) == ["EndDate"]
        formats[name] = 1
        assert schedule.scan() == schedule.scan() == ["EndDate"]

    @pytest.mark.parametrize(("name", "reported"), [("Description", []), ("EndDate", ["Description"])])
    def test_hash_of_an_unknown_value_follows_its_number(
        self, formats: dict[str, int], name: str, reported: list[str]
    ) -> None:
        declared = {"Description": format_unknown("Lookup.Value")}
        unknown = (UnknownValue(path=("Description",), reason="a custom resource returns it"),)
        schedule = watch(
            "cloudformation", "Scheduler::Schedule", declared, self.BEFORE, unknown_values=unknown
        )
        formats[name] = 1
        assert schedule.scan(self.BEFORE | {"Description": "b"}) == reported
        assert schedule.scan(self.BEFORE | {"Description": "c"}) == ["Description"]
        formats["Description"] = 2
        assert schedule.scan() == ["Description"]


class TestAcceptances:
    @pytest.fixture
    def rule(self) -> WatchedResource:
        rule = watch("cloudformation", "Events::Rule", targets(JOBS, MAIL))
        assert rule.scan(targets(JOBS | NO_RETRIES, MAIL)) == ["Targets"]
        return rule

    def test_accepted_field_is_expected_across_deploys(self, rule: WatchedResource) -> None:
        rule.accept()
        assert rule.scan() == []
        rule.deploy(targets(JOBS, MAIL) | TAGS, {**rule.live, **TAGS})
        assert rule.scan() == []
        assert rule.scan(targets(JOBS | NO_RETRIES, MAIL | NO_RETRIES) | TAGS) == ["Targets"]

    @pytest.mark.parametrize("is_scanned", [True, False])
    def test_accepted_field_does_not_return_after_a_rollback(
        self, rule: WatchedResource, is_scanned: bool
    ) -> None:
        rule.accept()
        accepted = rule.live
        if is_scanned:
            rule.scan()
        rule.deploy(targets(JOBS, MAIL), targets(JOBS, MAIL))
        assert (rule.scan(), rule.scan(accepted)) == ([], ["Targets"])


class TestDecisions:
    @both_sources
    def test_field_added_to_a_list_element_is_drift(self, source: str) -> None:
        bucket = watch(source, "S3::Bucket", lifecycle(TIDY))
        assert bucket.explain() == {"LifecycleConfiguration": "equal"}
        assert bucket.explain(lifecycle(TIDY | {"ExpirationInDays": 1})) == {RULES: "drift"}

    def test_list_with_an_undeclared_field_is_adopted_by_the_first_scan(self) -> None:
        record = make_record("S3::Bucket", lifecycle(TIDY))
        bucket = WatchedResource("cloudformation", record, lifecycle(TIDY | {"ExpirationInDays": 1}))
        assert "not checked" not in bucket.explain().values()
        assert bucket.snapshot
        assert [(".".join(map(str, item.path)), item.is_adopted) for item in bucket.snapshot.origins] == [
            (RULES, True)
        ]

    def test_first_value_and_new_field_are_adopted(self) -> None:
        queue = watch("cloudformation", "SQS::Queue", {"DelaySeconds": 5}, {"DelaySeconds": 5, "Old": 1})
        decisions = queue.explain({"DelaySeconds": 5, "Old": 1, "New": 2})
        assert decisions == {"DelaySeconds": "equal", "Old": "adopted", "New": "adopted"}
