"""Attribution of changes to CloudTrail events."""

import math
from dataclasses import replace
from datetime import timedelta
from types import SimpleNamespace
from typing import Any

import pytest
from botocore.exceptions import EndpointConnectionError
from botocore.session import get_session

from driftwarden.cloudtrail.attribution.events import parse_write_event
from driftwarden.cloudtrail.event_sources import get_event_region, get_event_source
from driftwarden.cloudtrail.marks import RegionMarks
from driftwarden.core.formatting.timestamps import parse_timestamp
from driftwarden.core.redacted import NO_PATH
from driftwarden.findings.model.author import Author
from driftwarden.resources.registry import list_types
from tests.support.memory.memory_aws import build_client_error
from tests.support.scan.fake_cloudtrail import ACCOUNT, DENIED, NOW, QUEUE, TIMEOUT, URL, FakeCloudTrail

SINCE = "2026-03-01T01:02:00Z"
SSO = {
    "type": "AssumedRole",
    "arn": "arn:aws:sts::111122223333:assumed-role/AWSReservedSSO_Admin_0a1b2c/ann@shop.example",
    "sessionContext": {"sessionIssuer": {"type": "Role", "userName": "AWSReservedSSO_Admin_0a1b2c"}},
}


def make_event(**more: Any) -> dict[str, Any]:
    return {
        "eventID": "e-1",
        "eventTime": "2026-03-01T11:00:00Z",
        "eventName": "SetQueueAttributes",
        "eventSource": "sqs.amazonaws.com",
        "awsRegion": "us-east-1",
        "userIdentity": SSO,
        "userAgent": "aws-cli/2.15 Python/3.11",
        "requestParameters": {"queueUrl": URL, "attributes": {"VisibilityTimeout": "120"}},
        "readOnly": False,
        **more,
    }


def attribute(*records: dict[str, Any], **options: Any) -> Any:
    return FakeCloudTrail(*records).look_up(**options).who


def make_write(user: str, time: str = "11:00", name: str = "SetQueueAttributes", **request: Any) -> Any:
    return make_event(
        eventID=user + time,
        eventTime=f"2026-03-01T{time}:00Z",
        eventName=name,
        userIdentity={"userName": user},
        requestParameters={"queueUrl": URL, **request},
    )


class TestCertainty:
    @pytest.mark.parametrize(
        ("attributes", "certainty"),
        [
            ({"VisibilityTimeout": "120"}, "exact"),
            ({"VisibilityTimeout": "***"}, "operation"),
            ({"VisibilityTimeout": "90"}, None),
            ({"DelaySeconds": "5"}, None),
        ],
    )
    def test_depends_on_request_parameters(self, attributes: dict[str, str], certainty: str | None) -> None:
        parameters = {"queueUrl": URL, "attributes": attributes}
        who = attribute(make_event(requestParameters=parameters))
        assert (who and who.certainty) == certainty

    def test_prefers_most_certain_then_newest_event(self) -> None:
        late = make_event(
            eventID="late",
            eventTime="2026-03-01T11:30:00Z",
            eventName="TagQueue",
            requestParameters={"queueUrl": URL, "tags": {}},
        )
        again = make_event(eventID="again", eventTime="2026-03-01T11:10:00Z")
        assert attribute(make_event(), again, late).url.endswith("again")

    @pytest.mark.parametrize(("service", "certainty"), [("sqs", "resource only"), ("iam", "exact")])
    def test_omitted_request_to_the_service_casts_doubt(self, service: str, certainty: str) -> None:
        padded = make_event(
            eventID="padded",
            userIdentity={"userName": "mal"},
            eventSource=f"{service}.amazonaws.com",
            requestParameters={"omitted": True},
        )
        who = attribute(make_event(), padded)
        assert (who.certainty, who.others) == (certainty, ())

    def test_delete_event_explains_deletion(self) -> None:
        deletion = make_event(eventName="DeleteQueue", requestParameters={"queueUrl": URL})
        assert attribute(deletion, finding=replace(TIMEOUT, path=NO_PATH)).certainty == "operation"

    @pytest.mark.parametrize(
        "more",
        [
            {"readOnly": True},
            {"readOnly": "true"},
            {"errorCode": "AccessDenied"},
            {"eventName": "PurgeQueue"},
            {"eventSource": "sns.amazonaws.com"},
            {"requestParameters": {"queueUrl": f"{URL}-2"}},
            {"requestParameters": {"queueUrl": "https://elsewhere/orders-old"}},
            {"requestParameters": None},
        ],
        ids=str,
    )
    def test_unrelated_events_are_ignored(self, more: dict[str, Any]) -> None:
        assert attribute(make_event(**more)) is None


@pytest.mark.parametrize(
    ("identity", "person"),
    [
        (SSO, "ann@shop.example"),
        ({**SSO, "onBehalfOf": {"userId": "u-1"}}, "ann@shop.example"),
        ({"type": "IAMUser", "userName": "ann", "arn": "arn:aws:iam::1:user/ann"}, "ann"),
        ({"type": "Root", "arn": "arn:aws:iam::1:root"}, "the account's root user"),
        (
            {"type": "AWSService", "invokedBy": "autoscaling.amazonaws.com"},
            "AWS service autoscaling.amazonaws.com",
        ),
        ({"type": "AWSAccount", "accountId": "999988887777"}, "account 999988887777"),
        ({**SSO, "sessionContext": {"sourceIdentity": "ann"}}, "ann"),
        ({"type": "IdentityCenterUser", "onBehalfOf": {"userId": "u-1"}}, "Identity Center user u-1"),
        (
            {
                "type": "WebIdentityUser",
                "userName": "repo:shop/api",
                "sessionContext": {"webIdFederationData": {"federatedProvider": "token.actions"}},
            },
            "repo:shop/api (token.actions)",
        ),
        ({}, "unknown principal"),
        (None, "unknown principal"),
    ],
    ids=str,
)
def test_person_is_most_specific_identity(identity: Any, person: str) -> None:
    assert attribute(make_event(userIdentity=identity)).person == person


@pytest.mark.parametrize(
    ("more", "tool"),
    [
        ({}, "AWS CLI"),
        ({"sessionCredentialFromConsole": "true"}, "console"),
        ({"userAgent": "Boto3/1.40 md/Botocore#1.40"}, "SDK for Python"),
        ({"userAgent": "APN/1.0 HashiCorp/1.0 Terraform/1.9"}, "Terraform"),
        ({"userIdentity": {"invokedBy": "cloudformation.amazonaws.com"}}, "CloudFormation"),
        ({"userAgent": "cloudformation.amazonaws.com"}, "another tool"),
        ({"userAgent": ""}, "unknown"),
        ({"userAgent": "curl/8"}, "another tool"),
    ],
)
def test_tool_is_derived_from_user_agent(more: dict[str, str], tool: str) -> None:
    assert attribute(make_event(**more)).tool == tool


def test_request_parameters_are_not_retained() -> None:
    attributes = {"Policy": "hunter2-hunter2", "VisibilityTimeout": "120"}
    author = FakeCloudTrail(
        make_event(requestParameters={"queueUrl": URL, "attributes": attributes})
    ).look_up()
    assert author.who
    assert "hunter2" not in repr(author)


def test_sources_and_regions_by_type() -> None:
    assert get_event_source("AWS::CloudWatch::Alarm") == "monitoring.amazonaws.com"
    assert get_event_source("AWS::S3::Bucket") == "s3.amazonaws.com"
    assert get_event_region("AWS::IAM::Role", "eu-west-1") == "us-east-1"
    assert get_event_region(QUEUE, "eu-west-1") == "eu-west-1"


class TestSeveralWriters:
    @pytest.mark.parametrize(
        ("records", "summary"),
        [
            ([make_write("ana"), make_write("mal", "11:05")], "possibly mal or ana"),
            ([make_write("ana", visibilityTimeout=120), make_write("mal", "11:05", "TagQueue")], "ana"),
            ([make_write("ana"), make_write("mal", delaySeconds=1)], "probably ana"),
            (
                [make_write("ana"), make_write("mal", name="Reset")],
                "possibly ana or mal",
            ),
            ([make_write("ana"), make_write("mal", "12:01", visibilityTimeout=120)], "probably ana"),
        ],
        ids=["unrated", "exact", "other property", "other operation", "after the scan"],
    )
    def test_only_evidence_rules_a_writer_out(self, records: list[Any], summary: str) -> None:
        assert attribute(*records).summary == summary

    def test_cdkd_deploy_is_no_author_but_an_earlier_edit_is(self) -> None:
        deploy_write, since = make_write("ci", "09:59", visibilityTimeout=30), "2026-03-01T09:00:00Z"
        assert FakeCloudTrail(deploy_write).look_up(since=since).identities == ()
        assert (
            attribute(deploy_write, make_write("mal", "09:30", visibilityTimeout=120), since=since).summary
            == "mal"
        )

    def test_nested_name_of_another_property_is_not_exact(self) -> None:
        fields: Any = {"path": ("Versioning", "Status"), "live": "Enabled"}
        finding = replace(TIMEOUT, **fields)
        write = make_write("ana", name="Reset", rule={"Status": "Enabled"})
        assert attribute(write, finding=finding).summary == "possibly ana"

    def test_change_event_names_its_caller_until_the_record_rules_it_out(self) -> None:
        edit, other = make_write("ana"), make_write("mal", "11:05", delaySeconds=1)
        first = FakeCloudTrail().look_up(other)
        assert first.who
        assert first.who.summary == "possibly mal"
        for records, summary in (([edit], "possibly ana or mal"), ([edit, other], "probably ana")):
            finder = FakeCloudTrail(*records).create_finder()
            who = finder.refresh("Orders", TIMEOUT.path, first, parse_timestamp(NOW)).who
            assert who
            assert who.summary == summary

    @pytest.mark.parametrize(
        ("event", "is_named"),
        [
            (make_write("mal"), True),
            (make_write("mal", name="Reset"), True),
            (make_write("mal", name="TagQueue"), False),
            (make_write("mal", "09:59"), False),
            (make_write("mal", "12:01"), False),
        ],
        ids=["property", "unknown operation", "other property", "before the deploy", "after the scan"],
    )
    @pytest.mark.parametrize("pages", [[], [DENIED]], ids=["late", "denied"])
    def test_change_event_names_only_a_possible_writer(self, event: Any, is_named: bool, pages: Any) -> None:
        assert bool(FakeCloudTrail(ReadOnly=pages).look_up(event).who) is is_named

    def test_caller_of_cloud_control_is_an_author(self) -> None:
        request = {"typeName": QUEUE, "identifier": URL}
        update = make_event(eventSource="cloudcontrolapi.amazonaws.com", requestParameters=request)
        assert attribute(update).summary == "possibly ann@shop.example (role AWSReservedSSO_Admin_0a1b2c)"


TRAFFIC = make_event(eventID="traffic", eventName="PurgeQueue")


class TestLookup:
    def test_reads_past_a_match_to_find_other_writers(self) -> None:
        pages = [[make_write("mal", visibilityTimeout=120)], [make_write("ana", visibilityTimeout=120)]]
        trail = FakeCloudTrail(ReadOnly=pages)
        assert [writer.person for writer in trail.look_up().writers] == ["mal", "ana"]

    def test_author_is_certain_after_10_000_other_records(self) -> None:
        trail = FakeCloudTrail(ReadOnly=[*[[TRAFFIC]] * 199, [make_event()]])
        assert trail.look_up(since=SINCE).writers[0].certainty == "exact"

    @pytest.mark.parametrize(("since", "pages"), [(SINCE, 200), ("", 15)], ids=["later", "first scan"])
    def test_truncated_history_is_doubt(self, since: str, pages: int) -> None:
        trail = FakeCloudTrail(endless="ReadOnly", ResourceName=[[make_event()]])
        who = trail.look_up(since=since).who
        assert who
        assert who.summary == "possibly ann@shop.example (role AWSReservedSSO_Admin_0a1b2c)"
        assert len(trail.requests) == pages + len((URL, "orders"))

    def test_no_request_starts_after_the_deadline(self) -> None:
        trail = FakeCloudTrail(make_event())
        trail.deadline = -math.inf
        assert (trail.look_up().who, trail.requests) == (None, [])

    def test_findings_read_no_time_twice(self) -> None:
        events = (trail := FakeCloudTrail()).open()
        for since in ("2026-03-01T11:02:00Z", SINCE):
            trail.create_finder(since=since, events=events).find(TIMEOUT)
        assert trail.windows == ["11:00:00-12:00:01", "01:00:00-11:00:00"]

    @pytest.mark.parametrize(
        ("account", "timeout", "windows"),
        [
            (ACCOUNT, 120, ["11:00:00-11:00:01", "01:00:00-02:00:00"]),
            (ACCOUNT, 90, ["11:00:00-11:00:01", "01:00:00-02:00:00", "11:15:00-12:00:01"]),
            ("999988887777", 90, ["01:00:00-12:00:01"]),
        ],
        ids=["exact", "not exact", "other account"],
    )
    def test_skips_the_times_at_which_a_run_saw_no_write(
        self, account: str, timeout: int, windows: Any
    ) -> None:
        trail, at = FakeCloudTrail(make_write("ana", visibilityTimeout=timeout)), "2026-03-01T{}Z".format
        marks = RegionMarks(
            account=account,
            region="us-east-1",
            read_until=at("11:30:00"),
            covered=(at("02:00:00"), at("11:30:00")),
            writes={
                "sqs.amazonaws.com": [(at("11:00:00"), at("11:00:01"))],
                "sns.amazonaws.com": [(at("05:00:00"), at("06:00:00"))],
            },
        )
        trail.marks = [marks]
        assert (trail.look_up(since=SINCE).identities[0].person, trail.windows) == ("ana", windows)

    def test_window_of_a_first_scan_is_from_the_last_deploy_to_the_last_second(self) -> None:
        (trail := FakeCloudTrail()).look_up()
        ((start, end),) = [(r["StartTime"], r["EndTime"]) for r in trail.requests]
        assert (f"{start:%T}", f"{end:%T}") == ("10:00:00", "12:00:01")

    def test_window_goes_back_at_most_90_days(self) -> None:
        (trail := FakeCloudTrail()).look_up(since="2025-01-01T00:00:00Z")
        assert trail.requests[0]["StartTime"] == trail.requests[0]["EndTime"] - timedelta(days=90)

    def test_requests_use_half_of_the_quota(self, monkeypatch: pytest.MonkeyPatch) -> None:
        sleeps: list[float] = []
        clock = SimpleNamespace(monotonic=lambda: sum(sleeps), sleep=sleeps.append)
        monkeypatch.setattr("driftwarden.cloudtrail.event_history.time", clock)
        FakeCloudTrail(ReadOnly=[[TRAFFIC]] * 3).look_up()
        assert sleeps == [0.0, 1.0, 1.0]

    @pytest.mark.parametrize(
        ("error", "advice"),
        [
            (build_client_error("ThrottlingException", "LookupEvents"), "Try again later"),
            (DENIED, "Allow cloudtrail:LookupEvents"),
            (EndpointConnectionError(endpoint_url="https://cloudtrail"), "EndpointConnectionError"),
        ],
    )
    def test_error_is_returned_with_advice(self, error: Exception, advice: str) -> None:
        assert advice in FakeCloudTrail(ReadOnly=[error]).look_up().doubt

    @pytest.mark.parametrize("text", ["{", "", "[]", "5"])
    def test_malformed_records_are_skipped(self, text: str, monkeypatch: pytest.MonkeyPatch) -> None:
        trail = FakeCloudTrail()
        monkeypatch.setattr(trail, "lookup_events", lambda **_: {"Events": [{"CloudTrailEvent": text}, {}]})
        assert trail.look_up().identities == ()


class TestSeveralFindings:
    def look_up(self, trail: FakeCloudTrail, count: int) -> list[Author]:
        finder = trail.create_finder()
        return [finder.find(TIMEOUT) for _ in range(count)]

    def test_share_one_request(self) -> None:
        trail = FakeCloudTrail(make_event())
        assert [author.writers[0].person for author in self.look_up(trail, 2)] == ["ann@shop.example"] * 2
        assert len(trail.requests) == 1

    def test_error_ends_the_search(self) -> None:
        trail = FakeCloudTrail(ReadOnly=[DENIED])
        assert all("Allow cloudtrail:LookupEvents" in author.doubt for author in self.look_up(trail, 2))
        assert len(trail.requests) == 1

    def test_number_of_requests_is_limited(self) -> None:
        trail = FakeCloudTrail(endless="ReadOnly")
        self.look_up(trail, 40)
        assert len(trail.requests) == 15 + len((URL, "orders"))


def test_event_sources_match_the_service_models() -> None:
    session = get_session()
    for spec in list_types():
        # Directory buckets use the S3 client but are logged as s3express.
        if spec.has_reader and spec.service and "S3Express" not in spec.name:
            model = session.get_service_model(spec.service)
            names = {f"{name}.amazonaws.com" for name in (model.endpoint_prefix, model.signing_name)}
            assert get_event_source(spec.name) in names, spec.name
    assert get_event_source("AWS::NetworkFirewall::Firewall") == "network-firewall.amazonaws.com"
    assert get_event_source("AWS::ApplicationAutoScaling::ScalableTarget") == "autoscaling.amazonaws.com"
    assert get_event_source("AWS::Cognito::IdentityPool") == "cognito-identity.amazonaws.com"


def test_oversized_identity_of_a_forged_event_is_dropped() -> None:
    event = parse_write_event({"eventName": "x" * 200_000, "userIdentity": {"userName": "x" * 200_000}})
    assert (event.name, event.person) == ("", "unknown principal")
