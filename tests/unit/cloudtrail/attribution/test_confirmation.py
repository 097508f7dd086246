"""Which CloudTrail records confirm the author of a value."""

from dataclasses import replace
from typing import Any, NamedTuple

import pytest

from driftwarden.cloudtrail.attribution.author_finder import AuthorFinder
from driftwarden.cloudtrail.attribution.confirmation import PropertyWrite, Search, decide_author
from driftwarden.cloudtrail.attribution.effects import Effect
from driftwarden.cloudtrail.attribution.events import parse_write_event
from driftwarden.core.formatting.paths import parse_path
from driftwarden.core.formatting.timestamps import parse_optional_timestamp, parse_timestamp
from driftwarden.core.model import ResourceState
from driftwarden.findings.model.author import Author, AuthorQuery, AuthorState, Writer
from tests.support.scan.cloudtrail_records import (
    Record,
    build_code_upload,
    build_function_update,
    build_group_update,
    build_record,
    build_role_session,
    build_service_update,
)
from tests.support.scan.fake_cloudtrail import ACCOUNT, DENIED, SECRET, FakeCloudTrail

SEEN = "2026-03-01T12:00:00Z"
ECS = f"arn:aws:ecs:us-east-1:{ACCOUNT}"


class Value(NamedTuple):
    resource_type: str
    physical_id: str
    path: str
    live: Any


CODE = Value("AWS::Lambda::Function", "api", "CodeSha256", "aGFzaA==")
IMAGE = CODE._replace(path="Code.ImageUri", live="repository/api:7")
VARIABLE = CODE._replace(path="Environment.Variables.GIT_SHA", live="4f2a")
LAYERS = CODE._replace(path="Layers", live=["layer:1"])
TAG = CODE._replace(path="Tags.Release", live={"Key": "Release", "Value": "7"})
REVISION = Value(
    "AWS::ECS::Service", f"{ECS}:service/shop/web", "TaskDefinition", f"{ECS}:task-definition/web:7"
)
SIZE = Value("AWS::AutoScaling::AutoScalingGroup", "workers", "MinSize", 0)
STATE = Value("AWS::Events::Rule", f"arn:aws:events:us-east-1:{ACCOUNT}:rule/hourly", "State", "DISABLED")
POLICY = Value(
    "AWS::IAM::Role", "web", 'ManagedPolicyArns."arn:aws:iam::aws:policy/A"', "arn:aws:iam::aws:policy/A"
)
SERVICE_RESPONSE = {"responseElements": {"service": {"taskDefinition": REVISION.live}}}
RESTART = build_service_update("web", forceNewDeployment=True) | SERVICE_RESPONSE
UPLOAD = build_code_upload("api", CODE.live)
CONFIGURE = build_function_update("api")


def sign(record: Record, role: str = "Release", time: str = "11:30") -> Record:
    identity = build_role_session(role, ACCOUNT)
    return record | {"eventID": role + time, "userIdentity": identity, "eventTime": f"2026-03-01T{time}:00Z"}


def create_finder(value: Value, trail: FakeCloudTrail, now: str = SEEN) -> AuthorFinder:
    properties = {"Cluster": "shop"} if value.resource_type == REVISION.resource_type else {}
    resource = ResourceState(
        logical_id="A",
        resource_type=value.resource_type,
        physical_id=value.physical_id,
        properties=properties,
    )
    return trail.create_finder(resource, since="2026-03-01T11:00:00Z", now=parse_timestamp(now))


def look_up(value: Value, trail: FakeCloudTrail) -> Author:
    return create_finder(value, trail).find_new("A", parse_path(value.path), value.live)


def look_up_again(value: Value, author: Author, trail: FakeCloudTrail) -> Author:
    return create_finder(value, trail, "2026-03-01T12:15:00Z").refresh(
        "A", parse_path(value.path), author, parse_timestamp(SEEN)
    )


def confirm(value: Value, *records: Record) -> tuple[str, str]:
    """Return the confirmed role at once, and when event history has caught up."""
    first = look_up(value, FakeCloudTrail(*records))
    second = look_up_again(value, first, FakeCloudTrail(*records))
    return first.confirmed_role, second.confirmed_role


AT_ONCE = ("Release", "Release")
LATER = ("", "Release")
NEVER = ("", "")

ONE_WRITE = {
    "code upload": (CODE, UPLOAD, AT_ONCE),
    "upload of other code": (CODE, build_code_upload("api", "AGFZAA=="), NEVER),
    "upload to another function": (CODE, build_code_upload("api-2", CODE.live), NEVER),
    "dry run": (CODE, build_code_upload("api", CODE.live, dryRun=True), NEVER),
    "upload without its response": (CODE, UPLOAD | {"responseElements": None}, LATER),
    "response that only repeats the hash": (CODE, build_function_update("api", CODE.live), NEVER),
    "image": (IMAGE, build_code_upload("api", "x", imageUri=IMAGE.live), AT_ONCE),
    "variable": (VARIABLE, CONFIGURE, LATER),
    "masked variable": (VARIABLE._replace(live="***"), CONFIGURE, LATER),
    "upload beside a variable": (VARIABLE, UPLOAD, NEVER),
    "list": (LAYERS, build_function_update("api", layers=["layer:1"]), LATER),
    "other list": (LAYERS, build_function_update("api", layers=["layer:2"]), NEVER),
    "tag": (
        TAG,
        build_record("lambda", "TagResource", {"resource": "api", "tags": {"Release": "7"}}),
        AT_ONCE,
    ),
    "revision by ARN": (REVISION, build_service_update("web", taskDefinition=REVISION.live), AT_ONCE),
    "revision by name": (REVISION, build_service_update("web", taskDefinition="web:7"), AT_ONCE),
    "other revision": (REVISION, build_service_update("web", taskDefinition="web:6"), NEVER),
    "namesake in another cluster": (
        REVISION,
        build_service_update("web", "test", taskDefinition="web:7"),
        NEVER,
    ),
    "scaling beside a revision": (REVISION, build_service_update("web", desiredCount=0), NEVER),
    "latest revision of a family": (
        REVISION,
        build_service_update("web", taskDefinition="web") | SERVICE_RESPONSE,
        AT_ONCE,
    ),
    "restart": (REVISION, RESTART, NEVER),
    "same revision for another service": (
        REVISION,
        build_service_update("worker", taskDefinition="web:7"),
        NEVER,
    ),
    "service by ARN": (
        REVISION,
        build_service_update(REVISION.physical_id, f"{ECS}:cluster/shop", taskDefinition="web:7"),
        AT_ONCE,
    ),
    "other tag": (
        TAG,
        build_record("lambda", "TagResource", {"resource": "api", "tags": {"Team": "7"}}),
        NEVER,
    ),
    "attachment": (
        POLICY,
        build_record("iam", "AttachRolePolicy", {"roleName": "web", "policyArn": POLICY.live}),
        AT_ONCE,
    ),
    "other attachment": (
        POLICY,
        build_record("iam", "AttachRolePolicy", {"roleName": "web", "policyArn": POLICY.live + "B"}),
        NEVER,
    ),
    "scaling change": (SIZE, build_group_update("workers", minSize=0, maxSize=0), AT_ONCE),
    "disabled rule": (STATE, build_record("events", "DisableRule", {"name": "hourly"}), AT_ONCE),
    "enabled rule": (STATE, build_record("events", "EnableRule", {"name": "hourly"}), NEVER),
    "omitted request": (VARIABLE, CONFIGURE | {"requestParameters": {"omitted": True}}, NEVER),
}


@pytest.mark.parametrize(("value", "record", "roles"), ONE_WRITE.values(), ids=ONE_WRITE)
def test_one_write(value: Value, record: Record, roles: tuple[str, str]) -> None:
    assert confirm(value, sign(record)) == roles


UNKNOWN_CALL = build_record("lambda", "PutSomethingNew", {"functionName": "api"})
CLOUD_CONTROL = build_record(
    "cloudcontrolapi", "UpdateResource", {"typeName": CODE.resource_type, "identifier": "api"}
)
SECOND_WRITER = {
    "other code before": (CODE, build_code_upload("api", "x"), "11:20", NEVER),
    "other code that the last scan saw": (CODE, build_code_upload("api", "x"), "10:59", AT_ONCE),
    "other code after": (CODE, build_code_upload("api", "x"), "11:40", NEVER),
    "same code before": (CODE, UPLOAD, "11:20", NEVER),
    "configuration beside code": (CODE, CONFIGURE, "11:40", AT_ONCE),
    "unknown call beside code": (CODE, UNKNOWN_CALL, "11:40", AT_ONCE),
    "unknown call beside a variable": (VARIABLE, UNKNOWN_CALL, "11:40", NEVER),
    "variable before": (VARIABLE, CONFIGURE, "11:20", NEVER),
    "variable that the last scan may have missed": (VARIABLE, CONFIGURE, "10:59", NEVER),
    "variable long before": (VARIABLE, CONFIGURE, "10:30", LATER),
    "partial ARN": (VARIABLE, build_function_update(f"{ACCOUNT}:function:api:$LATEST"), "11:40", NEVER),
    "padded request": (VARIABLE, CONFIGURE | {"requestParameters": {"omitted": True}}, "11:40", NEVER),
    "Cloud Control": (VARIABLE, CLOUD_CONTROL, "11:40", NEVER),
    "function with a role of that name": (
        VARIABLE,
        build_function_update("jobs", role=f"arn:aws:iam::{ACCOUNT}:role/api"),
        "11:40",
        LATER,
    ),
    "denied request": (VARIABLE, CONFIGURE | {"errorCode": "AccessDenied"}, "11:40", LATER),
    "code beside a variable": (VARIABLE, UPLOAD, "11:40", LATER),
}


@pytest.mark.parametrize(("value", "record", "time", "roles"), SECOND_WRITER.values(), ids=SECOND_WRITER)
def test_second_writer(value: Value, record: Record, time: str, roles: tuple[str, str]) -> None:
    release = [sign(UPLOAD), sign(CONFIGURE, time="11:31")]
    assert confirm(value, *release, sign(record, "Intruder", time)) == roles


def test_restart_by_someone_else_leaves_a_release_confirmed() -> None:
    release = sign(build_service_update("web", taskDefinition="web:7"))
    assert confirm(REVISION, release, sign(RESTART, "Operator", "11:40")) == AT_ONCE


@pytest.mark.parametrize(
    "physical_id",
    [REVISION.physical_id, f"{REVISION.physical_id}|shop", f"{ECS}:cluster/shop|web", f"{ECS}:service/web"],
)
def test_release_of_another_service_does_not_replace_the_author(physical_id: str) -> None:
    records = [
        sign(build_service_update("web", taskDefinition="web:7"), "Intruder", "11:10"),
        sign(build_service_update("worker", taskDefinition="web:6"), "Intruder", "11:20"),
        sign(build_service_update("worker", taskDefinition="web:7")),
    ]
    assert confirm(REVISION._replace(physical_id=physical_id), *records) == ("Intruder", "Intruder")


@pytest.mark.parametrize(
    ("value", "last_scan", "role"),
    [(VARIABLE, "", ""), (VARIABLE, "2025-11-01T00:00:00Z", ""), (CODE, "", "Release")],
)
def test_value_that_may_predate_the_search_needs_a_record_that_shows_it(
    value: Value, last_scan: str, role: str
) -> None:
    finder = create_finder(value, FakeCloudTrail(sign(UPLOAD), sign(CONFIGURE, time="11:31")))
    finder.history.read_at[""] = parse_optional_timestamp(last_scan)
    assert finder.find_new("A", parse_path(value.path), value.live).role == role


IDENTITIES = {
    "role with a path": (build_role_session("ci/Release", ACCOUNT), "Release"),
    "session named after the role": (build_role_session("Intruder", ACCOUNT, "Release"), "Intruder"),
    "namesake in another account": (build_role_session("Release", "444455556666"), "444455556666/Release"),
    "Identity Center": (
        build_role_session("aws-reserved/sso.amazonaws.com/AWSReservedSSO_Ops_1a", ACCOUNT),
        "",
    ),
    "on behalf of a user": (build_role_session("Release", ACCOUNT) | {"onBehalfOf": {"userId": "u-1"}}, ""),
    "IAM user": ({"type": "IAMUser", "userName": "Release"}, ""),
    "root": ({"type": "Root"}, ""),
    "role named after a secret": (build_role_session(SECRET, ACCOUNT, SECRET), ""),
}


@pytest.mark.parametrize(("identity", "role"), IDENTITIES.values(), ids=IDENTITIES)
def test_only_the_issuer_of_a_session_names_the_role(identity: Record, role: str) -> None:
    author = look_up(CODE, FakeCloudTrail(sign(UPLOAD) | {"userIdentity": identity}))
    assert author.confirmed_role == role
    assert SECRET not in repr(author)


def test_console_session_of_the_same_role_is_another_writer() -> None:
    console = sign(CONFIGURE, time="11:40") | {"sessionCredentialFromConsole": "true"}
    assert confirm(VARIABLE, console) == NEVER
    assert confirm(VARIABLE, sign(CONFIGURE), console) == NEVER


def test_hidden_write_before_the_last_scan_confirms_no_new_value() -> None:
    assert confirm(VARIABLE, sign(CONFIGURE, time="10:59")) == NEVER


def test_incomplete_history_confirms_nothing() -> None:
    author = look_up(CODE, FakeCloudTrail(sign(UPLOAD), endless="ReadOnly"))
    assert author.state is AuthorState.UNCONFIRMED
    assert "too many records" in author.description


def test_failed_lookup_says_why_and_is_repeated() -> None:
    author = look_up(CODE, FakeCloudTrail(ReadOnly=[DENIED]))
    assert "Allow cloudtrail:LookupEvents" in author.description
    assert look_up_again(CODE, author, FakeCloudTrail(sign(UPLOAD))).confirmed_role == "Release"


def test_only_a_late_writer_withdraws_a_confirmation() -> None:
    author = look_up(CODE, FakeCloudTrail(sign(UPLOAD)))
    assert look_up_again(CODE, author, FakeCloudTrail(ReadOnly=[DENIED])).confirmed_role == "Release"
    late = FakeCloudTrail(sign(UPLOAD), sign(UPLOAD, "Intruder", "11:59"))
    assert not look_up_again(CODE, author, late).confirmed_role


def test_change_event_suggests_a_role_but_confirms_none() -> None:
    finder = replace(create_finder(CODE, FakeCloudTrail()), triggers={"A": [parse_write_event(sign(UPLOAD))]})
    author = finder.find_new("A", ("CodeSha256",), CODE.live)
    assert author.role == "Release"
    assert not look_up_again(CODE, author, FakeCloudTrail()).confirmed_role


def test_hidden_write_after_the_value_was_seen_confirms_nothing() -> None:
    author = look_up(VARIABLE, FakeCloudTrail())
    finder = create_finder(VARIABLE, FakeCloudTrail(sign(CONFIGURE, time="12:30")), "2026-03-01T13:00:00Z")
    assert not finder.refresh("A", parse_path(VARIABLE.path), author, finder.now).confirmed_role


@pytest.mark.parametrize(
    ("key_parts", "between", "first"),
    [(("22",), [], "ann"), (("22",), [Effect.OTHER_VALUE], "cy"), ((), [], "cy")],
    ids=["element", "element that was removed in between", "plain value"],
)
def test_whoever_added_an_element_is_named_before_whoever_wrote_it_again(
    key_parts: tuple[str, ...], between: list[Effect], first: str
) -> None:
    def write(name: str, minute: int, effect: Effect) -> PropertyWrite:
        time = f"2026-03-01T11:{minute}:00Z"
        return PropertyWrite(time, Writer(key=name, person=name, time=time), effect)

    writes = [write("ann", 30, Effect.SAME_VALUE), write("cy", 50, Effect.SAME_VALUE)]
    writes += [write("bob", 40, effect) for effect in between]
    now = parse_timestamp(SEEN)
    query = AuthorQuery(after=parse_timestamp("2026-03-01T11:00:00Z"), seen_at=now, key_parts=key_parts)
    writes.append(write("dee", 55, Effect.UNREADABLE))
    writers = decide_author(writes, Search(query=query, now=now)).writers
    assert (writers[0].key, writers[0].certainty) == (first, "exact")
    assert (writers[-1].key, writers[-1].certainty) == ("dee", "resource only")
