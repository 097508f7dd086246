"""A visible value is accepted, and a later stack update makes it secret. The history must then forget it."""

import json
from contextlib import suppress
from datetime import UTC, datetime
from typing import Any

import pytest

from driftwarden.core.errors import PublishError
from driftwarden.notifications.dedup.notices import get_notice_id
from driftwarden.reports.document import Notice
from tests.support.memory import commands
from tests.support.memory.cloudtrail_fleet import CloudTrailFleet
from tests.support.memory.fixtures import memory_environment
from tests.support.memory.memory_fleet import Alert
from tests.support.memory.tool_estate import MemoryAccount, Resource, build_log_group, build_role
from tests.support.notifications.digests import read_digest_page, run_digest

__all__ = ["memory_environment"]

PLANTED = "plum7.example.com"
"""A host name is not hidden, so messages quote it."""
REFERENCE = "{{resolve:ssm-secure:host}}"


def build_function(upstream: Any) -> Resource:
    return "AWS::Lambda::Function", "api", {"Environment": {"Variables": {"UPSTREAM": upstream}}}


class Api:
    """A stack with a function whose variable was edited to `PLANTED`, and then accepted."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.account = MemoryAccount(monkeypatch)
        self.fleet = CloudTrailFleet(self.account, monkeypatch, has_events=False)
        self.account.deploy("Api", Function=build_function("info"))
        self.scan()
        self.set_live(PLANTED)
        (alert,) = self.scan()
        result = commands.run("accept", alert["findings"][0]["id"], "--reason", "it must stay", "--yes")
        assert result.status == 0, result.output
        self.scan()
        (self.key,) = (key for key in self.account.objects if key.startswith("findings/"))

    def scan(self) -> list[Alert]:
        self.fleet.wait(1)
        self.account.scan("Api")
        return self.fleet.receive_alerts()

    def set_live(self, value: str) -> None:
        self.account.get("Api", "Function")["Environment"]["Variables"]["UPSTREAM"] = value

    def declare(self, upstream: Any) -> None:
        self.fleet.wait(0.5)
        self.account.api.deploy("Api", {"Function": build_function(upstream)}, parameters={"Host": "****"})

    def store_whole_notice(self) -> None:
        """Give the active notice the message that releases up to 0.18.0 stored."""
        history = json.loads(self.account.objects[self.key])
        (notice,) = history["activeNotices"]
        notice["message"] = f'A medium finding on Function is accepted by ann: "info" -> "{PLANTED}"'
        self.account.objects[self.key] = json.dumps(history).encode()


@pytest.fixture
def api(monkeypatch: pytest.MonkeyPatch, memory_environment: None) -> Api:
    return Api(monkeypatch)


@pytest.mark.parametrize("is_upgraded", [False, True])
@pytest.mark.parametrize("live", [PLANTED, "info"], ids=["still live", "overwritten"])
@pytest.mark.parametrize("secret", [{"Ref": "Host"}, REFERENCE], ids=["NoEcho", "reference"])
def test_next_scan_stores_and_sends_nothing_with_the_value(
    api: Api, secret: Any, live: str, is_upgraded: bool
) -> None:
    if is_upgraded:
        api.store_whole_notice()
    api.declare(secret)
    api.set_live(live)
    before = dict(api.account.objects)

    assert PLANTED not in json.dumps(api.scan())

    written = {key: body for key, body in api.account.objects.items() if before.get(key) != body}
    assert api.key in written
    assert [key for key, body in written.items() if PLANTED.encode() in body] == []
    assert api.scan() == []


def test_upgrade_does_not_announce_the_acceptance_again(api: Api) -> None:
    api.store_whole_notice()
    assert api.scan() + api.scan() == []
    (notice,) = json.loads(api.account.objects[api.key])["activeNotices"]
    assert notice["message"] == ""


SECRETS = pytest.mark.parametrize("secret", [{"Ref": "Host"}, REFERENCE], ids=["NoEcho", "reference"])


def scan_without_leak(api: Api) -> list[Alert]:
    before = dict(api.account.objects)
    alerts = api.scan()
    written = {key: body for key, body in api.account.objects.items() if before.get(key) != body}
    assert api.key in written
    assert [key for key, body in written.items() if PLANTED.encode() in body] == []
    assert PLANTED not in json.dumps(alerts)
    return alerts


def fail_scan(api: Api) -> None:
    api.account.fault = "Publish"
    with pytest.raises(PublishError):
        api.scan()
    api.account.fault = ""


def load(api: Api) -> Any:
    return json.loads(api.account.objects[api.key])


@SECRETS
@pytest.mark.parametrize("is_deploying", [False, True])
def test_unread_resource_forgets_the_value_and_stays_accepted(
    api: Api, secret: Any, is_deploying: bool
) -> None:
    (before,) = load(api)["suppressed"]
    api.declare(secret)
    if is_deploying:
        api.account.api.stacks["Api"].set_status("UPDATE_IN_PROGRESS")
    api.account.fault = "GetFunction"
    scan_without_leak(api)
    (after,) = load(api)["suppressed"]
    for name in ("key", "state", "liveHash", "suppression"):
        assert after[name] == before[name]


def test_unread_resource_keeps_a_value_that_is_no_secret(api: Api) -> None:
    api.declare("debug")
    api.account.fault = "GetFunction"
    api.scan()
    assert PLANTED in load(api)["suppressed"][0]["excerpts"]["live"]


@SECRETS
@pytest.mark.parametrize("is_sent", [True, False], ids=["sent", "unsent"])
@pytest.mark.parametrize("fault", ["", "GetFunction"], ids=["read", "unread"])
def test_open_finding_forgets_its_values(api: Api, secret: Any, is_sent: bool, fault: str) -> None:
    for value in (f"a.{PLANTED}", f"b.{PLANTED}"):
        api.set_live(value)
        if is_sent:
            api.scan()
        else:
            fail_scan(api)
    api.declare(secret)
    api.account.fault = fault
    alerts = scan_without_leak(api)
    assert is_sent or "UPSTREAM" in json.dumps(alerts)


@SECRETS
def test_fleet_alert_does_not_quote_an_earlier_report(api: Api, secret: Any) -> None:
    api.set_live(f"new.{PLANTED}")
    api.account.fault = "Publish"
    with suppress(PublishError):
        api.fleet.run()
    api.declare(secret)
    api.account.fault = "GetFunction"
    alerts = json.dumps(api.fleet.run())
    assert "UPSTREAM" in alerts
    assert PLANTED not in alerts


def count_notices(alerts: list[Alert]) -> int:
    """Count the announcements of an acceptance, whether or not its finding is still accepted."""
    notices = [item for alert in alerts for item in alert["notices"] if item["kind"] == "findingHidden"]
    accepted = [item for alert in alerts for item in alert["accepted"] if item["update"] == "notice"]
    return max(len(notices), len(accepted))


def queue_notice(api: Api) -> None:
    """Accept a value before a scan has reported it, and fail to announce that."""
    api.set_live(f"new.{PLANTED}")
    result = commands.run("drift", "Api", "--source", "cloudformation", "--accept", "--yes")
    assert result.status == 0, result.output
    fail_scan(api)


@SECRETS
@pytest.mark.parametrize("fault", ["", "GetFunction"], ids=["read", "unread"])
@pytest.mark.parametrize("live", [f"new.{PLANTED}", "info"], ids=["still live", "overwritten"])
def test_unsent_notice_is_sent_once_without_the_value(api: Api, secret: Any, live: str, fault: str) -> None:
    queue_notice(api)
    (notice,) = load(api)["pendingNotices"]
    assert PLANTED in notice["message"]
    api.declare(secret)
    api.set_live(live)
    api.account.fault = fault
    assert count_notices(scan_without_leak(api)) == 1
    assert load(api)["pendingNotices"] == []
    assert api.scan() == []


def test_partly_delivered_notice_is_not_repeated(api: Api) -> None:
    queue_notice(api)
    history = load(api)
    notice_id = get_notice_id(Notice.model_validate(history["pendingNotices"][0]))
    history["sent"]["chat"] = dict(history["sent"]["alerts"])  # Chat is behind.
    history["sent"]["alerts"][notice_id] = {"revision": 0, "at": history["updatedAt"]}
    api.account.objects[api.key] = json.dumps(history).encode()
    api.declare(REFERENCE)
    assert count_notices(scan_without_leak(api)) == 0


def test_notice_that_only_the_lease_has_loses_the_value(api: Api) -> None:
    api.account.denied.add(api.key)
    queue_notice(api)
    api.account.denied.clear()
    assert any(
        f"new.{PLANTED}".encode() in body for key, body in api.account.objects.items() if "running" in key
    )
    api.declare(REFERENCE)
    assert count_notices(scan_without_leak(api)) == 1


def queue_for_digest(api: Api, *values: str) -> None:
    api.account.objects["ignore.toml"] = b'[alerts]\ndigest_below = "critical"\n'
    api.scan()
    for value in values:
        api.set_live(value)
        api.fleet.wait(1)
        api.account.scan("Api", scheduledTime=datetime.now(UTC).isoformat())  # A manual scan would alert.
        assert api.fleet.receive_alerts() == []


def read_digest(api: Api, **variables: str) -> str:
    (digest,) = run_digest(api.account, **variables)
    return json.dumps(digest) + read_digest_page(api.account, digest)


@SECRETS
@pytest.mark.parametrize("last", [f"b.{PLANTED}", "info"], ids=["open", "undone"])
@pytest.mark.parametrize("fault", ["", "GetFunction"], ids=["read", "unread"])
def test_digest_omits_the_values_queued_before_they_became_secret(
    api: Api, secret: Any, last: str, fault: str
) -> None:
    queue_for_digest(api, f"a.{PLANTED}", last)
    api.declare(secret)
    api.account.fault = fault
    api.scan()
    api.account.fault = ""
    api.scan()

    digest = read_digest(api)

    assert "UPSTREAM" in digest
    assert PLANTED not in digest


@pytest.mark.parametrize("last", [f"b.{PLANTED}", "info"], ids=["open", "undone"])
def test_digest_keeps_the_values_after_an_update_without_a_secret(api: Api, last: str) -> None:
    queue_for_digest(api, f"a.{PLANTED}", last)
    api.declare("debug")
    api.scan()
    assert f"a.{PLANTED}" in read_digest(api)


def test_digest_has_a_value_that_was_set_after_the_secret_was_removed(api: Api) -> None:
    queue_for_digest(api, f"a.{PLANTED}", f"b.{PLANTED}")
    for declared in (REFERENCE, "info"):
        api.declare(declared)
        api.set_live("info")
        api.scan()
    queue_for_digest(api, "pear.example.com", "info")

    digest = read_digest(api)

    assert "pear.example.com" in digest
    assert PLANTED not in digest


def make_secret(api: Api) -> None:
    api.declare(REFERENCE)
    api.scan()


@pytest.mark.parametrize("fault", ["denied", "corrupt", "of another stack"])
def test_digest_omits_the_queued_values_if_it_cannot_read_the_history(api: Api, fault: str) -> None:
    queue_for_digest(api, f"a.{PLANTED}", f"b.{PLANTED}")
    make_secret(api)
    if fault == "denied":
        api.account.denied.add(api.key)
    elif fault == "corrupt":
        api.account.objects[api.key] = b"{"
    else:
        api.account.objects[api.key] = json.dumps(load(api) | {"stack": "Other"}).encode()

    digest = read_digest(api)

    assert "UPSTREAM" in digest
    assert "Not included" in digest
    assert PLANTED not in digest


@pytest.mark.parametrize(("declared", "is_quoted"), [(REFERENCE, False), ("debug", True)])
def test_digest_checks_the_history_of_a_stack_that_is_no_longer_watched(
    api: Api, declared: str, is_quoted: bool
) -> None:
    queue_for_digest(api, f"a.{PLANTED}", f"b.{PLANTED}")
    api.declare(declared)
    api.scan()

    digest = read_digest(api, DIGEST_SETTINGS='{"stacks": [], "owners": []}', DIGEST_FLEETS="[]")

    assert "UPSTREAM" in digest
    assert (PLANTED in digest) == is_quoted


@pytest.mark.parametrize("is_watched", [True, False])
def test_digest_takes_open_findings_only_from_a_watched_stack(api: Api, is_watched: bool) -> None:
    queue_for_digest(api, "pear.example.com", "pear.example.com")
    settings = {} if is_watched else {"DIGEST_SETTINGS": '{"stacks": [], "owners": []}'}

    (digest,) = run_digest(api.account, DIGEST_FLEETS="[]", **settings)

    assert "pear.example.com" in digest["text"]
    # Only an open finding has the changed fields.
    assert ('"info" -> "pear.example.com"' in digest["text"]) == is_watched


def test_digest_omits_the_values_of_a_finding_that_has_left_the_history(api: Api) -> None:
    queue_for_digest(api, f"a.{PLANTED}", "info")
    make_secret(api)
    api.account.objects[api.key] = json.dumps(load(api) | {"findings": [], "suppressed": []}).encode()
    api.scan()

    digest = read_digest(api)

    assert "UPSTREAM" in digest
    assert PLANTED not in digest


def test_history_drops_its_record_of_a_new_secret_a_month_after_the_finding(api: Api) -> None:
    make_secret(api)
    api.declare("info")
    api.set_live("info")
    api.scan()
    assert len(load(api)["secretSince"]) == 1
    api.fleet.wait(31 * 24)
    api.scan()
    assert not load(api).get("secretSince")


def build_trust(*external_ids: Any) -> dict[str, Any]:
    statements = [
        {
            "Sid": f"Vendor{number}",
            "Effect": "Allow",
            "Principal": {"AWS": f"arn:aws:iam::123456789012:role/vendor{number}"},
            "Action": "sts:AssumeRole",
            "Condition": {"StringEquals": {"sts:ExternalId": external_id}},
        }
        for number, external_id in enumerate(external_ids)
    ]
    return {"Version": "2012-10-17", "Statement": statements}


@SECRETS
@pytest.mark.parametrize("is_undone", [False, True], ids=["open", "undone"])
@pytest.mark.parametrize("update", ["another resource", "adds a secret", "moves the secret"])
@pytest.mark.parametrize("is_scanned_meanwhile", [False, True])
def test_policy_with_a_secret_loses_its_queued_values_only_to_a_new_secret(
    api: Api, secret: Any, is_undone: bool, update: str, is_scanned_meanwhile: bool
) -> None:
    def deploy(*external_ids: Any, **others: Resource) -> None:
        api.fleet.wait(0.5)
        resources = {"Role": build_role("vendors", build_trust(*external_ids)), **others}
        api.account.api.deploy("Vendors", resources, parameters={"Host": "****"})

    def scan(*added: str) -> None:
        trust = build_trust("Blue5-River-Garnet-12", "public")
        trust["Statement"] += [
            {"Effect": "Allow", "Principal": {"Service": name}, "Action": "sts:AssumeRole"} for name in added
        ]
        api.account.get("Vendors", "Role")["AssumeRolePolicyDocument"] = trust
        for _ in range(2):
            api.fleet.wait(1)
            api.account.scan("Vendors", scheduledTime=datetime.now(UTC).isoformat())

    queue_for_digest(api)
    logs = build_log_group("/vendors")
    api.account.deploy("Vendors", Role=build_role("vendors", build_trust("-", "public")), Logs=logs)
    deploy(secret, "public")
    scan()
    scan("ec2.amazonaws.com")
    live = () if is_undone else ("ec2.amazonaws.com",)
    scan(*live)
    if update == "another resource":
        deploy(secret, "public", Logs=logs)
    elif update == "adds a secret":
        deploy(secret, secret)
    else:
        deploy("Blue5-River-Garnet-12", secret)
    if is_scanned_meanwhile:
        api.account.api.stacks["Vendors"].set_status("UPDATE_IN_PROGRESS")
        scan(*live)
        api.account.api.stacks["Vendors"].set_status("UPDATE_COMPLETE")
    scan(*live)

    (digest,) = run_digest(api.account)

    (summary,) = (line["summary"] for line in digest["digest"] if line["section"] == "changes")
    assert "assume this role" in summary
    assert ("ec2.amazonaws.com" in summary) == (update == "another resource")


def test_equal_edits_are_not_called_different_if_one_lacks_its_values(api: Api) -> None:
    api.account.deploy("Web", Function=("AWS::Lambda::Function", "web", build_function("info")[2]))
    api.account.scan("Web")
    queue_for_digest(api, "pear.example.com", "pear.example.com")
    api.account.get("Web", "Function")["Environment"]["Variables"]["UPSTREAM"] = "pear.example.com"
    for _ in range(2):
        api.fleet.wait(1)
        api.account.scan("Web", scheduledTime=datetime.now(UTC).isoformat())
    api.account.objects[api.key] = b"{"

    digest = read_digest(api)

    assert "2 stacks" in digest
    assert "for example" in digest
    assert "different changes" not in digest
