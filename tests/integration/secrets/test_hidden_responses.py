"""Hidden values can be read, accepted and published on purpose, and an upgrade does not alert them again."""

import hashlib
import json
import re
from pathlib import Path
from typing import Any

import pytest

import write_pages.handler
from tests.support.handlers.context import build_context
from tests.support.memory import commands
from tests.support.memory.fixtures import memory_environment
from tests.support.memory.memory_aws import ACCOUNT
from tests.support.memory.single_resource import SingleResource

__all__ = ["memory_environment"]


def parameter(value: str) -> dict[str, Any]:
    return {"Name": "it", "Type": "String", "Value": value}


@pytest.fixture
def stack(monkeypatch: pytest.MonkeyPatch) -> SingleResource:
    resource = SingleResource(monkeypatch, "AWS::SSM::Parameter", parameter("Plum old"))
    resource.scan(parameter("Plum old"))
    return resource


def list_holders(stack: SingleResource, text: str) -> set[str]:
    return {key.split("/")[0] for key, body in stack.account.objects.items() if text.encode() in body}


def test_only_the_option_prints_the_value(stack: SingleResource) -> None:
    stack.scan(parameter("Plum new"))
    assert "Plum" not in stack.email + stack.run("drift").output + stack.run("drift", "--json").output
    assert "Plum new" in stack.run("drift", "--show-values").output
    assert list_holders(stack, "Plum") == {"values"}


@pytest.mark.parametrize("text", ["'Plum new'", "plum old"])
def test_search_finds_a_hidden_value_or_says_that_it_could_not(stack: SingleResource, text: str) -> None:
    stack.scan(parameter("Plum new"))
    stack.scan(parameter("Plum old"))
    assert "Found 0 edits" in commands.run("history", "--search", "Pear").output
    for form, expected in (("text", "Found 1 edit"), ("csv", "Found 1 edit"), ("json", '"path": "Value"')):
        output = commands.run("history", "--search", text, "--format", form).output
        assert expected in output
        assert "Plum" not in output and "not searched" not in output

    objects = stack.account.objects
    for key in [key for key in objects if key.startswith("values/")]:
        del objects[key]  # As for a viewer.
    output = " ".join(commands.run("history", "--search", text).output.split())
    assert "Found 0 edits" in output
    assert "The hidden values of 1 edit could not be read, so they were not searched" in output


def test_page_function_makes_no_request_that_its_role_denies(stack: SingleResource, monkeypatch) -> None:
    stack.scan(parameter("Plum new"))
    stack.account.reads.clear()
    monkeypatch.setenv(
        "PAGE_SETTINGS", json.dumps({"stacks": [f"{ACCOUNT}/us-east-1/cfn.Shop"], "fleets": []})
    )
    write_pages.handler.handler({}, build_context("pages", "1", lambda: 180_000))
    assert {"reports", "values"} & {key.split("/")[0] for key in stack.account.reads} == {"reports"}
    assert list_holders(stack, "Plum") == {"values"}


def test_acceptance_has_a_pin_that_matches_only_its_value_even_without_a_key(stack: SingleResource) -> None:
    (finding,) = stack.scan(parameter("Plum new"))
    accepted = commands.run("accept", finding["id"], "--reason", "agreed", "--yes")
    assert accepted.status == 0, accepted.output
    assert list_holders(stack, "Plum") == {"values"}

    for key in [key for key in stack.account.objects if key.startswith(("values/", "snapshots/"))]:
        del stack.account.objects[key]  # As for a CI job with the viewer policy.
    assert stack.run("drift").status == 0
    stack.live = parameter("Plum third")
    assert stack.run("drift").status == 1


def test_show_entry_is_announced_and_applies(stack: SingleResource, tmp_path: Path) -> None:
    (rules := tmp_path / "rules.toml").write_text(
        "[[show]]\nstack = 'Shop'\npath = 'Value'\nreason = 'a fruit'\n"
    )
    assert commands.run("rules", "store", rules).status == 0
    stack.scan(parameter("Plum new"))
    emails = "".join(message["email"] for message in stack.account.messages)
    assert "show the hidden values at Value" in " ".join(emails.split())
    assert "Plum new" in emails


def test_plain_hash_of_an_earlier_release_is_replaced_quietly(stack: SingleResource) -> None:
    stack.scan(parameter("Plum new"))
    objects = stack.account.objects
    (key,) = (key for key in objects if key.startswith("findings/"))
    keyed = json.loads(objects[key])["findings"][0]["liveHash"]
    plain = hashlib.sha256(b'"Plum new"').hexdigest()[:32]
    objects[key] = objects[key].replace(keyed.encode(), plain.encode())
    before = (len(stack.account.messages), [key for key in objects if key.startswith("events/")])

    stack.scan(parameter("Plum new"))
    assert (len(stack.account.messages), [key for key in objects if key.startswith("events/")]) == before
    assert list_holders(stack, plain[:12]) == set()


def test_text_of_an_earlier_release_is_not_shown_before_the_first_scan(
    stack: SingleResource,
) -> None:
    objects = stack.account.objects
    objects["ignore.toml"] = b"[[show]]\npath = 'Value'\nreason = 'stores the text as 0.17.0 did'\n"
    stack.scan(parameter("Plum new"))
    assert "Plum new" in commands.run("status", "--json").output

    (key,) = (key for key in objects if key.startswith("findings/"))
    objects[key] = re.sub(rb'("hides(?:FreeText|Prose)": ?)true', rb"\1false", objects[key])
    for options in ((), ("--json",), ("--format", "csv")):
        output = commands.run("status", *options).output
        assert ("Value" in output, "Plum" in output) == (True, False)
