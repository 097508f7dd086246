"""The recipe in `docs/guides/tickets.md` opens and closes issues from the scanner's real events."""

import io
import json
from datetime import timedelta
from email.message import Message
from http import HTTPStatus
from itertools import permutations
from typing import Any, Final
from urllib.error import HTTPError
from urllib.request import Request

import pytest
import yaml
from moto.events.models import EventPattern

from tests.support import clock
from tests.support.docs.guides import read_blocks
from tests.support.memory.watched_fleet import FleetCloudFormationStack
from tests.support.memory.watched_stack import IGNORE_GROUP, WatchedCloudFormationStack, WatchedStack

(TEMPLATE,) = read_blocks("docs/guides/tickets.md", "The template", "yaml")
RESOURCES: Final = yaml.load(TEMPLATE, yaml.BaseLoader)["Resources"]  # noqa: S506 - it builds only strings
ISSUES_URL: Final = "https://api.github.com/repos/example/drift/issues"
SECRETS: Final = {"drift-tickets": "github-token\n", "database": "planted-walrus"}

listed_and_fleet = pytest.mark.parametrize(
    "recipe", [WatchedCloudFormationStack, FleetCloudFormationStack], ids=["listed", "fleet"], indirect=True
)


class FakeGitHub:
    """Creates and updates issues, as in https://docs.github.com/rest/issues/issues.

    Attributes:
        errors: The statuses with which the next requests fail.
    """

    def __init__(self) -> None:
        self.issues: list[dict[str, Any]] = []
        self.errors: list[HTTPStatus] = []

    @property
    def states(self) -> list[str]:
        return [issue["state"] for issue in self.issues]

    def urlopen(self, request: Request, timeout: float) -> io.StringIO:
        assert request.get_header("Authorization") == "Bearer github-token"
        if self.errors:
            with HTTPError(request.full_url, self.errors.pop(0), "", Message(), io.BytesIO()) as error:
                raise error
        assert isinstance(request.data, bytes)
        fields = json.loads(request.data)
        if (request.method, request.full_url) == ("POST", ISSUES_URL):
            issue = fields | {"state": "open", "number": len(self.issues) + 1}
            self.issues.append(issue)
        else:
            assert request.method == "PATCH"
            issue = self.issues[int(request.full_url.removeprefix(f"{ISSUES_URL}/")) - 1]
            issue.update(fields)
        return io.StringIO(json.dumps(issue))


class Recipe:
    """The page's rule, function and table, in the account of a watched stack."""

    def __init__(self, stack: WatchedStack, monkeypatch: pytest.MonkeyPatch) -> None:
        self.stack = stack
        self.github = FakeGitHub()
        self._events: list[dict[str, Any]] = []
        self._items: dict[str, dict[str, Any]] = {}
        self._call_account = stack.call
        monkeypatch.setattr(stack, "call", self._call)
        monkeypatch.setattr("urllib.request.urlopen", self.github.urlopen)
        monkeypatch.setattr("boto3.DEFAULT_SESSION", None)
        monkeypatch.setenv("TABLE", "tickets")
        monkeypatch.setenv("REPOSITORY", "example/drift")
        self._module: dict[str, Any] = {}
        exec(RESOURCES["Function"]["Properties"]["InlineCode"], self._module)  # noqa: S102

    def scan(self, **edits: int) -> list[dict[str, Any]]:
        """Edit live values, and return the events of the next day's scan."""
        self.stack.live |= edits
        self._events = []
        clock.advance(timedelta(days=1))
        self.stack.scan(eventBus="default")
        return self._events

    def deliver(self, *events: Any) -> list[str]:
        """Invoke the function with the events that the rule matches, and return the issues' states."""
        pattern = EventPattern.load(json.dumps(RESOURCES["Rule"]["Properties"]["EventPattern"]))
        for event in filter(pattern.matches_event, events):
            self._module["handler"]({"Records": [{"body": json.dumps(event)}]}, None)
        return self.github.states

    def run(self, **edits: int) -> list[str]:
        """Scan and deliver."""
        return self.deliver(*self.scan(**edits))

    def clear(self) -> None:
        self._items.clear()
        self.github.issues.clear()

    def _call(self, operation: str, request: dict[str, Any]) -> dict[str, Any]:
        if operation == "PutEvents":
            for entry in request["Entries"]:
                envelope = {"source": entry["Source"], "detail-type": entry["DetailType"]}
                self._events.append(envelope | {"detail": json.loads(entry["Detail"])})
            return {"Entries": []}
        if operation == "GetSecretValue":
            return {"SecretString": SECRETS[request["SecretId"]]}
        if operation == "GetItem":
            return self._items.get(request["Key"]["id"], {})
        if operation == "PutItem":
            self._items[request["Item"]["id"]] = {"Item": request["Item"]}
            return {}
        return self._call_account(operation, request)


@pytest.fixture
def recipe(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> Recipe:
    clock.start()
    stack = getattr(request, "param", WatchedCloudFormationStack)(monkeypatch)
    stack.is_scheduled = True
    assert stack.scan() == []
    return Recipe(stack, monkeypatch)


@listed_and_fleet
def test_one_issue_follows_a_finding_through_each_kind_of_end(recipe: Recipe) -> None:
    stack = recipe.stack
    assert recipe.run(Ssh=1) == ["open"]
    (issue,) = recipe.github.issues
    assert issue["title"] == '[critical] Shop: Group SecurityGroupIngress."tcp:22:0.0.0.0/0"'
    assert recipe.run(Ssh=0) == ["closed"]

    assert recipe.run(Ssh=1) == ["open"]
    stack.revert("Ssh", 0)
    assert recipe.run() == ["closed"]
    assert "revert" in issue["body"]

    assert recipe.run(Ssh=1) == ["open"]
    stack.objects[stack.ignore_file] = IGNORE_GROUP
    assert recipe.run() == ["closed"]
    assert "being migrated" in issue["body"]

    stack.objects[stack.ignore_file] = b""
    assert recipe.run() == ["open"]
    stack.accept("Ssh", "--reason", "bastion host")
    assert recipe.run() == ["closed"]
    assert "bastion host" in issue["body"]

    assert recipe.run(Admin=1) == ["closed", "open"]
    stack.destroy()
    assert recipe.run() == ["closed", "closed"]


@listed_and_fleet
def test_issue_opens_when_severity_rises_and_closes_without_an_alert(recipe: Recipe) -> None:
    stack = recipe.stack
    assert recipe.run(Queue=60) == []
    override = b'[[severity]]\nlogical_id = "Queue"\npath = "*"\nlevel = "high"\nreason = "orders"\n'
    stack.objects[stack.ignore_file] = override
    assert recipe.run() == ["open"]

    stack.objects[stack.ignore_file] = b""
    assert recipe.run(Queue=90) == ["open"]
    (issue,) = recipe.github.issues
    assert issue["title"] == "[medium] Shop: Queue VisibilityTimeout"
    assert "\n    30 -> 90\n" in issue["body"]

    assert recipe.run(Queue=30) == ["closed"]
    assert stack.messages == []


def test_finding_from_before_the_setup_gets_an_issue(recipe: Recipe) -> None:
    recipe.stack.live["Ssh"] = 1
    assert recipe.stack.scan()
    assert recipe.run() == ["open"]


def test_repeated_and_late_events_leave_the_newest_state(recipe: Recipe) -> None:
    opened, fixed, returned, fixed_again = (recipe.scan(Ssh=version)[0] for version in (1, 0, 1, 0))
    for events in permutations([opened, opened, fixed, returned]):
        recipe.clear()
        assert recipe.deliver(*events) == ["open"]
    for events in permutations([opened, fixed, returned, fixed_again]):
        recipe.clear()
        assert recipe.deliver(*events, *events) in ([], ["closed"])


def test_failed_request_raises_and_its_retry_succeeds(recipe: Recipe) -> None:
    for version, state in ((1, "open"), (0, "closed")):
        (event,) = recipe.scan(Ssh=version)
        recipe.github.errors = [HTTPStatus.TOO_MANY_REQUESTS]
        with pytest.raises(HTTPError):
            recipe.deliver(event)
        assert recipe.deliver(event) == [state]


def test_deleted_issue_is_replaced(recipe: Recipe) -> None:
    recipe.run(Ssh=1)
    recipe.github.issues[0]["state"] = "deleted"
    recipe.github.errors = [HTTPStatus.GONE]
    assert recipe.run(Ssh=2) == ["deleted", "open"]
    assert recipe.run(Ssh=0) == ["deleted", "closed"]


def test_failed_scan_opens_and_closes_no_issue(recipe: Recipe) -> None:
    recipe.run(Ssh=1)
    recipe.stack.deny_state()
    (event,) = recipe.scan()
    assert recipe.deliver(event) == ["open"]


@listed_and_fleet
def test_issue_has_no_secret(recipe: Recipe) -> None:
    stack = recipe.stack
    override = b'[[severity]]\nlogical_id = "Function"\npath = "*"\nlevel = "high"\nreason = "orders"\n'
    stack.objects[stack.ignore_file] = override
    stack.overrides["Function"]["Description"] = "{{resolve:secretsmanager:database}}"
    stack.function_settings["Description"] = "planted-walrus"
    stack.deploy()
    assert recipe.run() == []

    for live, state in (("planted-walrus-2", "open"), ("planted-walrus", "closed")):
        stack.function_settings["Description"] = live
        assert recipe.run() == [state]
        assert "walrus" not in json.dumps(recipe.github.issues)


def test_template_passes_cfn_lint() -> None:
    from cfnlint.api import ManualArgs, lint  # Slow to import.

    assert lint(TEMPLATE, config=ManualArgs(regions=["us-east-1"])) == []
