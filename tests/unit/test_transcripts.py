"""The check of the tutorial notices a wrong line, and skips no block."""

import pytest

from tests.support.docs.transcripts import OutputMatcher, Step, parse_steps
from tests.support.e2e.tutorial import PAGE

SHOWN = [
    "Plan 1906bbc49a36 for account 000000000000",
    "...",
    "2026-12-26T20:07:24Z  0m  http://localhost:38047/orders ...",
    "Follow it: show 1906bbc49a36",
]
OUTPUT = """Plan 3b4260ba76be for account 000000000000
Scope: 1 finding
2027-01-02T03:04:05Z  1m  http://localhost:4566/orders was edited
Follow it: show 3b4260ba76be
"""


def test_ids_times_and_ports_may_differ_and_later_commands_get_the_real_id() -> None:
    matcher = OutputMatcher()
    assert matcher.match(SHOWN, OUTPUT)
    assert matcher.replace_ids("approve 1906bbc49a36") == "approve 3b4260ba76be"
    assert not matcher.match(["1906bbc49a36"], "aaaaaaaaaaaa\n")


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("Follow", "Review"),
        ("000000000000", "111122223333"),
        ("/orders", "/bills"),
        ("show 3b4260ba76be", "show aaaaaaaaaaaa"),
        ("Plan", "warning: a line that the page lacks\nPlan"),
        ("Follow it: show 3b4260ba76be\n", ""),
    ],
)
def test_any_other_difference_is_a_mismatch(old: str, new: str) -> None:
    assert not OutputMatcher().match(SHOWN, OUTPUT.replace(old, new))


def test_command_without_shown_output_must_print_nothing() -> None:
    assert not OutputMatcher().match([], "cp: no such file\n")


def test_commands_and_messages_become_steps() -> None:
    page = "```console\n$ mkdir a\n$ ls\na\n```\n\nThen:\n\n```text\nSubject: drift\n```\n"
    assert parse_steps(page) == [Step("mkdir a", []), Step("ls", ["a"]), Step(None, ["Subject: drift"])]


@pytest.mark.parametrize(
    "page", ["```sh\nls\n```\n", "```console\nls\n```\n", "  ```console\n  $ ls\n  ```\n"]
)
def test_block_that_would_not_be_checked_is_an_error(page: str) -> None:
    with pytest.raises(AssertionError):
        parse_steps(page)


def test_every_block_of_the_tutorial_is_checked() -> None:
    assert parse_steps(PAGE.read_text(encoding="utf-8"))[0].command == "make emulator"
