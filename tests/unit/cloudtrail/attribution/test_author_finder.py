"""Which records a lookup reads, and what it takes over from earlier scans."""

from dataclasses import replace
from typing import Any
from unittest.mock import Mock

import pytest

from driftwarden.cloudtrail.attribution import author_finder, effects
from driftwarden.cloudtrail.attribution.author_cache import AuthorCache
from driftwarden.cloudtrail.attribution.author_finder import AuthorFinder
from driftwarden.core.formatting.timestamps import parse_timestamp
from driftwarden.core.model import ResourceState
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.findings.model.author import Author, AuthorState, Writer
from driftwarden.findings.model.parts import Attribution, ValueDetails
from driftwarden.findings.model.value_hashes import hash_shown_value, identify_value
from tests.support.scan.cloudtrail_records import (
    Record,
    build_record,
    build_role_session,
    build_service_update,
)
from tests.support.scan.fake_cloudtrail import ACCOUNT, DENIED, NOW, TIMEOUT, URL, FakeCloudTrail, open_ports
from tests.support.tables import table

SINCE = "2026-03-01T11:00:00Z"
LATER = "2026-03-01T12:20:00Z"
FAMILY = f"arn:aws:ecs:us-east-1:{ACCOUNT}:task-definition/"
SERVICE = ResourceState(
    logical_id="Web", resource_type="AWS::ECS::Service", physical_id="shop|web", properties={}
)


def sign(record: Record, role: str, time: str, **identity: str) -> Record:
    return record | {
        "userIdentity": build_role_session(role, ACCOUNT) | identity,
        "eventTime": f"2026-03-01T{time}:00Z",
    }


def set_timeout(value: object, role: str = "Release", time: str = "11:30", **identity: str) -> Record:
    request = {"queueUrl": URL, "attributes": {"VisibilityTimeout": value}}
    return sign(build_record("sqs", "SetQueueAttributes", request), role, time, **identity)


def register(
    revision: str, role: str, time: str = "11:20", operation: str = "RegisterTaskDefinition"
) -> Record:
    response = {"taskDefinition": {"taskDefinitionArn": FAMILY + revision}}
    return sign(build_record("ecs", operation, {"family": "web"}, response), role, time)


def list_roles(author: Author) -> list[str]:
    return [writer.role for writer in author.identities]


@table(
    "requested, others, roles",
    {
        "own revision": ("web:7", [register("web:7", "Release")], []),
        "revision of another role": ("web:7", [register("web:7", "Admin")], ["Admin"]),
        "family": ("web", [register("web:7", "Admin")], ["Admin"]),
        "family, before the last scan": ("web", [register("web:7", "Admin", "08:00")], ["Admin"]),
        "chosen revision, before the last scan": ("web:7", [register("web:7", "Admin", "08:00")], []),
        "revision that may have been copied": ("web:7", [register("web:6", "Admin")], ["Admin"]),
        "earlier revision before the last scan": ("web:7", [register("web:6", "Admin", "10:59")], []),
        "later revision": ("web:7", [register("web:8", "Admin")], []),
        "other family": ("web:7", [register("api:6", "Admin")], []),
        "deregistration": ("web:7", [register("web:6", "Admin", operation="DeregisterTaskDefinition")], []),
    },
)
def test_whoever_registered_a_revision_is_a_writer(
    requested: str, others: list[Record], roles: list[str]
) -> None:
    author = look_up_release(requested, *others)
    assert list_roles(author) == ["Release", *roles]
    assert bool(author.confirmed_role) is not bool(roles)


def look_up_release(requested: str, *others: Record, older: FakeCloudTrail | None = None) -> Author:
    """Look up who selected the revision `web:7`. `older` replaces the history before 10:00."""
    update = build_service_update("web", taskDefinition=requested)
    update["responseElements"] = {"service": {"taskDefinition": FAMILY + "web:7"}}
    trail = FakeCloudTrail(sign(update, "Release", "11:30"), *others)
    finder = trail.create_finder(SERVICE, SINCE)
    if older:
        finder.events.list_writes(SERVICE.resource_type, "us-east-1", ("2026-03-01T10:00:00Z", LATER))
        trail.pages, trail.endless = older.pages, older.endless
    return finder.find_new("Web", ("TaskDefinition",), FAMILY + "web:7")


@table(
    "by_name, role",
    {"not found": ([], ""), "found by name": ([register("web:7", "Release", "08:00")], "Release")},
)
def test_family_in_a_long_history_needs_the_registration(by_name: list[Record], role: str) -> None:
    busy = FakeCloudTrail(endless="ReadOnly EventName", ResourceName=[by_name])
    assert look_up_release("web", older=busy).confirmed_role == role


def test_registration_is_no_write_of_another_property() -> None:
    update = sign(build_service_update("web", platformVersion="web:7"), "Release", "11:30")
    finder = FakeCloudTrail(update, register("web:7", "Admin")).create_finder(SERVICE, SINCE)
    assert finder.find_new("Web", ("PlatformVersion",), "web:7").confirmed_role == "Release"


@table(
    "endless, oldest, role",
    {
        "many other writes": ("ReadOnly", "11:20", "Release"),
        "many releases since the registration": ("ReadOnly EventName", "11:20", ""),
        "many releases before the registration": ("ReadOnly EventName", "11:10", "Release"),
    },
)
def test_release_in_a_busy_account(endless: str, oldest: str, role: str) -> None:
    update = sign(build_service_update("web", taskDefinition="web:7"), "Release", "11:30")
    other = sign(build_service_update("api", taskDefinition="api:1"), "Other", oldest)
    finder = FakeCloudTrail(update, register("web:7", "Release"), other, endless=endless).create_finder(
        SERVICE
    )
    assert finder.find_new("Web", ("TaskDefinition",), FAMILY + "web:7").confirmed_role == role


@table(
    "releases, role",
    {
        "before the last scan": ([("web:7", "Release", "09:00")], "Release"),
        "by someone else": ([("web:7", "Admin", "09:30"), ("web:7", "Release", "09:00")], ""),
        "replaced since": ([("web:8", "Release", "09:30"), ("web:7", "Release", "09:00")], ""),
    },
)
def test_release_that_earlier_scans_did_not_report(releases: list[tuple[str, str, str]], role: str) -> None:
    updates = [sign(build_service_update("web", taskDefinition=name), *rest) for name, *rest in releases]
    finder = FakeCloudTrail(*updates, register("web:7", "Release", "08:59")).create_finder(SERVICE, SINCE)
    assert finder.find_new("Web", ("TaskDefinition",), FAMILY + "web:7").confirmed_role == role


@table(
    "external_id, deployer, deployment, roles",
    {
        "the registrar": ("d-1", "Release", ("d-1", "group"), ["Release"]),
        "someone else": ("d-1", "Admin", ("d-1", "group"), ["Admin", "Release"]),
        "another deployment": ("d-1", "Admin", ("d-2", "web"), ["Release"]),
        "no id, the service's group": ("", "Admin", ("d-1", "web"), ["Admin", "Release"]),
        "no id, another group": ("", "Admin", ("d-1", "api"), ["Release"]),
    },
)
def test_whoever_starts_a_codedeploy_deployment_is_a_writer(
    external_id: str, deployer: str, deployment: tuple[str, str], roles: list[str]
) -> None:
    task_set = {"taskSet": {"taskDefinition": FAMILY + "web:7", "externalId": external_id}}
    request = build_service_update("web")["requestParameters"]
    release = build_record("ecs", "UpdateServicePrimaryTaskSet", request, task_set)
    start = build_record(
        "codedeploy",
        "CreateDeployment",
        {"deploymentGroupName": deployment[1]},
        {"deploymentId": deployment[0]},
    )
    trail = FakeCloudTrail(
        sign(release, "CodeDeploy", "11:40", **BY_CODEDEPLOY),
        sign(start, deployer, "11:30"),
        register("web:7", "Release"),
    )
    author = trail.create_finder(SERVICE, SINCE).find_new("Web", ("TaskDefinition",), FAMILY + "web:7")
    assert list_roles(author) == roles


BY_CODEDEPLOY = {"invokedBy": "codedeploy.amazonaws.com"}


def switch_task_set(role: str, created: str, **identity: str) -> list[Record]:
    """Return the records of a blue/green release of `web:7`, which takes effect at 11:40."""
    service = {"cluster": "shop", "service": "web"}
    response = {"taskSet": {"id": "ecs-svc/7", "taskDefinition": FAMILY + "web:7"}}
    create = build_record("ecs", "CreateTaskSet", service | {"taskDefinition": FAMILY + "web:7"}, response)
    switch = build_record(
        "ecs", "UpdateServicePrimaryTaskSet", service | {"primaryTaskSet": "ecs-svc/7"}, response
    )
    return [sign(switch, role, "11:40", **identity), sign(create, role, created, **identity)]


def look_up_revision(*trail_records: Record) -> Author:
    finder = FakeCloudTrail(*trail_records).create_finder(SERVICE, SINCE)
    return finder.find_new("Web", ("TaskDefinition",), FAMILY + "web:7")


@table(
    "registered, created",
    {
        "since the last scan": ("11:20", "11:30"),
        "registered before the last scan": ("08:00", "11:30"),
        "started before the last scan": ("08:00", "08:10"),
    },
)
def test_author_of_a_codedeploy_release_registered_its_revision(registered: str, created: str) -> None:
    release = switch_task_set("CodeDeploy", created, **BY_CODEDEPLOY)
    author = look_up_revision(*release, register("web:7", "Release", registered))
    assert (list_roles(author), author.confirmed_role) == (["Release"], "Release")


def test_codedeploy_is_named_if_no_registration_is_found() -> None:
    author = look_up_revision(*switch_task_set("CodeDeploy", "11:30", **BY_CODEDEPLOY))
    assert list_roles(author) == ["CodeDeploy"]


def test_codedeploy_release_names_whose_revision_it_may_have_copied() -> None:
    release = switch_task_set("CodeDeploy", "11:30", **BY_CODEDEPLOY)
    author = look_up_revision(*release, register("web:7", "Release"), register("web:6", "Admin", "11:10"))
    assert (list_roles(author), author.confirmed_role) == (["Release", "Admin"], "")


@table("role, confirmed", {"the pipeline": ("Release", "Release"), "someone else": ("Admin", "")})
def test_caller_who_switches_a_task_set_directly_is_named(role: str, confirmed: str) -> None:
    author = look_up_revision(*switch_task_set(role, "11:30"), register("web:7", "Release"))
    assert (set(list_roles(author)), author.confirmed_role) == ({role, "Release"}, confirmed)


BY_STACK = {"invokedBy": "cloudformation.amazonaws.com"}


@table(
    "source, record, is_named",
    {
        "CloudFormation": (SourceKind.CLOUDFORMATION, set_timeout(45, "Deploy", "09:59", **BY_STACK), False),
        "another stack": (SourceKind.CLOUDFORMATION, set_timeout(45, "Deploy", "10:30", **BY_STACK), True),
        "live value": (SourceKind.CLOUDFORMATION, set_timeout(120, "Deploy", "09:59", **BY_STACK), True),
        "undo before a deploy": (SourceKind.CLOUDFORMATION, set_timeout(30, "Deploy", "09:59"), True),
        "cdkd": (SourceKind.CDKD, set_timeout(30, "Deploy", "09:59"), False),
        "edit before cdkd": (SourceKind.CDKD, set_timeout(45, "Deploy", "09:59"), True),
    },
)
def test_stacks_own_deploy_is_no_writer(source: SourceKind, record: Record, is_named: bool) -> None:
    finder = FakeCloudTrail(record, set_timeout(120)).create_finder(since="2026-03-01T09:00:00Z")
    finder = replace(finder, state=replace(finder.state, ref=StackRef("Shop", "us-east-1", source)))
    assert ("Deploy" in list_roles(finder.find(TIMEOUT))) is is_named


@table("is_first, role", {"new stack": (True, "Release"), "updated stack": (False, "")})
def test_first_scan_trusts_a_hidden_value_only_in_a_new_stack(is_first: bool, role: str) -> None:
    finder = FakeCloudTrail(set_timeout("***")).create_finder()
    origin = Mock(last_modified=finder.state.origin.last_modified, is_first_deployment=is_first)
    assert replace(finder, state=replace(finder.state, origin=origin)).find(TIMEOUT).role == role


def continue_from(trail: FakeCloudTrail, author: Author | None, **fields: Any) -> AuthorFinder:
    """Return the finder of a scan at `LATER`. The scan at `NOW` has stored a finding with this author."""
    tracked = Mock(
        key="key",
        value=ValueDetails(),
        logical_id="Orders",
        attribution=Attribution(author=author, edited_after=parse_timestamp(SINCE)),
        timeline=Mock(since=parse_timestamp(NOW), last_seen=parse_timestamp("2026-03-01T12:10:00Z")),
        **{"path": "VisibilityTimeout", "live_hash": identify_value(TIMEOUT), "suppression": None} | fields,
    )
    history = Mock(
        findings=[], suppressed=[], open_findings=[tracked], get_read_time=lambda _: parse_timestamp(NOW)
    )
    return trail.create_finder(history=history, now=parse_timestamp(LATER))


RELEASE = set_timeout(120)
BYSTANDER = sign(build_record("sqs", "AddPermission", {"queueUrl": URL}), "Cleaner", "10:59")
CONFIRMED = Author(state=AuthorState.CONFIRMED, role="Release")


@table(
    "fields, evidence, is_kept",
    {
        "same value": ({}, None, True),
        "other value": ({"live_hash": "0"}, None, False),
        "other secret": ({}, {"has_new_hash": True}, False),
        "same secret": ({"live_hash": "0"}, {}, True),
        "same secret of another finding": ({"live_hash": "0"}, {"previous_key": "other"}, False),
        "same value at an earlier path": ({"live_hash": "0", "path": "Pending"}, {}, True),
        "secret that may differ": ({"live_hash": "0"}, {"is_unchanged": False}, False),
    },
)
def test_final_author_is_kept_for_the_same_value(fields: Any, evidence: Any, is_kept: bool) -> None:
    finding = TIMEOUT
    if evidence is not None:
        defaults = {"has_new_hash": False, "previous_key": "key", "is_unchanged": True}
        finding = replace(TIMEOUT, evidence=Mock(**defaults | evidence))
    trail = FakeCloudTrail()
    assert (continue_from(trail, CONFIRMED, **fields).find(finding) is CONFIRMED) is is_kept
    assert bool(trail.requests) is not is_kept


@table("suppression, end", {"open": (None, "12:00:01"), "hidden": (Mock(), "12:10:01")})
def test_stored_finding_without_an_author_is_looked_up_for_its_own_time(suppression: Any, end: str) -> None:
    trail = FakeCloudTrail(RELEASE)
    assert continue_from(trail, None, suppression=suppression).find(TIMEOUT).confirmed_role == "Release"
    assert trail.windows == [f"10:58:00-{end}"]


@table(
    "first, second, roles, is_confirmed",
    {
        "late writer": ([RELEASE], [RELEASE, set_timeout(45, "Admin", "11:10")], ["Release", "Admin"], False),
        "late person with the same role": (
            [RELEASE],
            [RELEASE, set_timeout(45, time="11:10") | {"userAgent": "Mozilla/5.0"}],
            ["Release", "Release"],
            False,
        ),
        "own later value": ([RELEASE], [RELEASE, set_timeout(45, time="11:40")], ["Release"], True),
        "writer after the scan": (
            [RELEASE],
            [RELEASE, set_timeout(120, "Admin", "12:05")],
            ["Release"],
            True,
        ),
        "writer while pending": (
            [set_timeout("***")],
            [set_timeout("***", "Admin", "12:05")],
            ["Admin", "Release"],
            False,
        ),
        "records that are not read again": (
            [RELEASE, set_timeout(45, "Admin", "11:10")],
            [],
            ["Release", "Admin"],
            False,
        ),
        "bystander that a late record rules out": (
            [BYSTANDER],
            [BYSTANDER, RELEASE],
            ["Release"],
            True,
        ),
        "other record of that second": (
            [set_timeout("***")],
            [set_timeout(45) | {"eventSource": "x"}],
            ["Release"],
            True,
        ),
    },
)
def test_second_lookup(
    first: list[Record], second: list[Record], roles: list[str], is_confirmed: bool
) -> None:
    author = FakeCloudTrail(*first).look_up(since=SINCE)
    author = continue_from(FakeCloudTrail(*second), author).find(TIMEOUT)
    assert (list_roles(author), bool(author.confirmed_role)) == (roles, is_confirmed)


@table("record", {"confirmed": RELEASE, "pending": set_timeout("***")})
def test_failed_request_loses_no_writer(record: Record) -> None:
    first = FakeCloudTrail(record).look_up(since=SINCE)
    second = continue_from(FakeCloudTrail(ReadOnly=[DENIED]), first).find(TIMEOUT)
    assert (second.state, second.role, second.identities) == (first.state, "Release", first.identities)
    assert second.query


@table(
    "first, late, roles",
    {
        "no late record": ([RELEASE], [], ["Release"]),
        "late record": ([RELEASE], [set_timeout(45, "Admin", "11:10")], ["Release", "Admin"]),
        "writer that was already named": ([RELEASE, set_timeout(45, "Admin", "11:10")], [], ["Release"]),
    },
)
def test_late_writer_of_a_replaced_value_is_named(
    first: list[Record], late: list[Record], roles: list[str]
) -> None:
    author = FakeCloudTrail(*first).look_up(since=SINCE)
    trail = FakeCloudTrail(*first, *late, set_timeout(130, time="12:10"))
    live: Any = 130
    assert list_roles(continue_from(trail, author).find(replace(TIMEOUT, live=live))) == roles


@table(
    "replaced, registered_at, roles",
    {
        "skipped revision": (5, "11:40", ["Release", "Admin"]),
        "revision that was live": (6, "11:40", ["Release"]),
        "revision from before the last release": (5, "11:20", ["Release"]),
    },
)
def test_revision_from_before_the_last_scan(replaced: int, registered_at: str, roles: list[str]) -> None:
    path: Any = ("TaskDefinition",)
    live: Any = FAMILY + "web:7"
    finding = replace(TIMEOUT, logical_id="Web", path=path, live=live)
    update = sign(build_service_update("web", taskDefinition=live), "Release", "12:10")
    trail = FakeCloudTrail(update, register("web:6", "Admin", registered_at))
    writer = Writer(person="job", event="UpdateService", time="2026-03-01T11:30:00Z")
    previous = Mock(
        logical_id="Web",
        path="TaskDefinition",
        value=ValueDetails(),
        live_hash=hash_shown_value(f"{FAMILY}web:{replaced}"),
        attribution=Attribution(author=Author(state=AuthorState.UNCONFIRMED, identities=(writer,))),
    )
    history = Mock(
        findings=[], suppressed=[], open_findings=[previous], get_read_time=lambda _: parse_timestamp(NOW)
    )
    finder = trail.create_finder(SERVICE, history=history, now=parse_timestamp(LATER))
    assert list_roles(finder.find(finding)) == roles


@table(
    "declared, roles", {"skipped revision": (5, ["Release", "Admin"]), "declared revision": (6, ["Release"])}
)
def test_first_release_is_searched_back_to_the_deploy(declared: int, roles: list[str]) -> None:
    fields: dict[str, Any] = {
        "path": ("TaskDefinition",),
        "live": FAMILY + "web:7",
        "expected": f"{FAMILY}web:{declared}",
    }
    update = sign(build_service_update("web", taskDefinition=FAMILY + "web:7"), "Release", "11:30")
    finder = FakeCloudTrail(update, register("web:6", "Admin", "10:30")).create_finder(SERVICE, SINCE)
    assert list_roles(finder.find(replace(TIMEOUT, logical_id="Web", **fields))) == roles


def test_replaced_value_without_an_author_adds_no_writer() -> None:
    finder = continue_from(FakeCloudTrail(set_timeout(120, time="12:10")), None, live_hash="0")
    assert finder.find(TIMEOUT).confirmed_role == "Release"


def test_writer_of_a_replaced_value_does_not_count_against_the_next_one() -> None:
    author = FakeCloudTrail(RELEASE).look_up(since=SINCE)
    finder = continue_from(FakeCloudTrail(RELEASE, set_timeout(120, "Other", "12:10")), author, live_hash="0")
    assert finder.find(TIMEOUT).confirmed_role == "Other"


def test_resource_that_left_the_stack_keeps_its_writers() -> None:
    first = FakeCloudTrail(set_timeout("***")).look_up(since=SINCE)
    author = (
        FakeCloudTrail().create_finder(SERVICE).refresh("Orders", TIMEOUT.path, first, parse_timestamp(NOW))
    )
    assert (author.identities, author.query) == (first.identities, None)


def test_cache_has_one_finder_for_each_scanned_state() -> None:
    finder = FakeCloudTrail().create_finder()
    create = Mock(side_effect=lambda state: replace(finder, state=state))
    cache = AuthorCache(create)
    for state in (finder.state, finder.state, replace(finder.state)):
        cache.find(state, TIMEOUT)
    assert create.call_count == 2


@pytest.mark.parametrize(("module", "name"), [(effects, "hash_names"), (author_finder, "hash_statements")])
def test_request_is_parsed_once_for_all_of_its_findings(
    monkeypatch: pytest.MonkeyPatch, module, name
) -> None:
    group, findings, record = open_ports(3)
    spy = Mock(wraps=getattr(module, name))
    monkeypatch.setattr(module, name, spy)
    finder = FakeCloudTrail(record).create_finder(group)
    assert [list_roles(finder.find(finding)) for finding in findings] == [["Ops"]] * 3
    assert spy.call_count == 1
