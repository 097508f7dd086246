"""Which of the writes since the last scan are named, and when their author is confirmed."""

from dataclasses import replace
from typing import Any

from driftwarden.cloudtrail.attribution.confirmation import (
    MAX_IDENTITIES,
    PropertyWrite,
    Search,
    decide_author,
    rank_identities,
)
from driftwarden.cloudtrail.attribution.effects import Effect
from driftwarden.core.formatting.timestamps import parse_timestamp
from driftwarden.findings.model.author import Author, AuthorQuery, Writer
from tests.support.tables import table

QUERY = AuthorQuery(
    after=parse_timestamp("2026-03-01T11:00:00Z"), seen_at=parse_timestamp("2026-03-01T12:00:00Z")
)
CAUGHT_UP = {"now": parse_timestamp("2026-03-01T12:15:00Z")}
OVERDUE = {"now": parse_timestamp("2026-03-01T13:00:00Z")}


def parse_write(text: str) -> PropertyWrite:
    """Parse a text such as `Tool SAME_VALUE 11:30`. A capitalized name is a tool's role."""
    name, effect, clock = text.split()
    time = f"2026-03-01T{clock}:00Z"
    writer = Writer(key=name, person=name, role=name, is_tool=name.istitle(), event="Set", time=time)
    return PropertyWrite(time, writer, Effect[effect])


def decide(*writes: str, **search: Any) -> Author:
    return decide_author(
        list(map(parse_write, writes)), replace(Search(query=QUERY, now=QUERY.seen_at), **search)
    )


def summarize(author: Author) -> str:
    """Return the state, any role, and the identities with the earlier writers in parentheses."""
    names = [f"({writer.key})" if writer.is_earlier else writer.key for writer in author.identities]
    return f"{author.state} {author.role}".strip() + ": " + " ".join(names)


SAME = "Tool SAME_VALUE 11:30"
UNKNOWN = "Tool UNKNOWN_VALUE 11:30"


@table(
    "writes, search, summary",
    {
        "sole tool": ([SAME], {}, "confirmed Tool: Tool"),
        "sole person": (["ann SAME_VALUE 11:30"], {}, "unconfirmed: ann"),
        "own earlier value": (["Tool OTHER_VALUE 11:10", SAME], {}, "confirmed Tool: Tool"),
        "earlier value of another": (["Other OTHER_VALUE 11:10", SAME], {}, "unconfirmed: Tool (Other)"),
        "same value of another": (["Other SAME_VALUE 11:10", SAME], {}, "unconfirmed: Tool Other"),
        "replaced write of the same value": (
            ["Other SAME_VALUE 11:10", "Tool OTHER_VALUE 11:20", SAME],
            {},
            "unconfirmed: Tool (Other)",
        ),
        "only another value": (["Tool OTHER_VALUE 11:30"], {}, "pending: (Tool)"),
        "value that was replaced": ([SAME, "Other OTHER_VALUE 11:40"], {}, "pending: (Tool) (Other)"),
        "other value that the last scan saw": (["Other OTHER_VALUE 10:59", SAME], {}, "confirmed Tool: Tool"),
        "value that was replaced before the last scan": (
            ["Other SAME_VALUE 10:58", "Other OTHER_VALUE 10:59", SAME],
            {},
            "confirmed Tool: Tool",
        ),
        "value that the last scan missed": (["Tool SAME_VALUE 10:59"], {}, "confirmed Tool: Tool"),
        "unknown value before the last scan": (["Other UNKNOWN_VALUE 10:59"], {}, "pending: (Other)"),
        "old registration": (
            ["Other INDIRECT 09:00", "Tool OTHER_VALUE 11:10", SAME],
            {},
            "unconfirmed: Tool (Other)",
        ),
        "hidden value": ([UNKNOWN], {}, "pending Tool: Tool"),
        "hidden value, caught up": ([UNKNOWN], CAUGHT_UP, "confirmed Tool: Tool"),
        "hidden value that may be older": ([UNKNOWN], {"is_new": False}, "unconfirmed: Tool"),
        "visible value in a first scan": ([SAME], {"is_new": False}, "confirmed Tool: Tool"),
        "unknown value after the scan": (["Tool UNKNOWN_VALUE 12:05"], CAUGHT_UP, "pending: "),
        "unknown call beside a visible value": ([SAME, "Other POSSIBLE 11:40"], {}, "confirmed Tool: Tool"),
        "unknown call beside a hidden value": (
            [UNKNOWN, "Other POSSIBLE 11:40"],
            {},
            "unconfirmed: Tool Other",
        ),
        "only an unknown call": (["Tool POSSIBLE 11:30"], CAUGHT_UP, "pending Tool: Tool"),
        "only a person's unknown call": (["ann POSSIBLE 11:30"], {}, "pending: ann"),
        "unreadable request": ([SAME, "Other UNREADABLE 11:40"], {}, "unconfirmed: Tool Other"),
        "request for an unknown resource": ([SAME, "Other UNKNOWN_RESOURCE 11:40"], {}, "unconfirmed: Tool"),
        "own request for an unknown resource": (
            [SAME, "Tool UNKNOWN_RESOURCE 11:40"],
            {},
            "confirmed Tool: Tool",
        ),
        "deletion": ([UNKNOWN], {"is_deletion": True}, "unconfirmed: Tool"),
        "incomplete": ([SAME], {"is_complete": False}, "unconfirmed: Tool"),
        "incomplete without a write": ([], {"is_complete": False}, "unconfirmed: "),
        "no write": ([], CAUGHT_UP, "pending: "),
        "no write after an hour": ([], OVERDUE, "unconfirmed: "),
    },
)
def test_author(writes: list[str], search: dict[str, Any], summary: str) -> None:
    assert summarize(decide(*writes, **search)) == summary


@table(
    "writes, search, doubt",
    {
        "incomplete": ([SAME], {"is_complete": False}, "too many records"),
        "unknown resource": ([SAME, "Other UNKNOWN_RESOURCE 11:40"], {}, "which resource"),
        "earlier writer": (["Other OTHER_VALUE 11:10", SAME], {}, "; earlier write by role Other"),
    },
)
def test_description_says_why_nobody_is_confirmed(
    writes: list[str], search: dict[str, Any], doubt: str
) -> None:
    assert doubt in decide(*writes, **search).description


@table("write", {"confirmed": SAME, "unconfirmed": "ann SAME_VALUE 11:30"})
def test_lookup_is_repeated_until_event_history_has_caught_up(write: str) -> None:
    assert (decide(write).query, decide(write, **CAUGHT_UP).query) == (QUERY, None)


def test_many_sessions_of_one_role_displace_no_other_identity() -> None:
    sessions = [Writer(key=f"Admin/{n}", person=str(n), role="Admin", time="2") for n in range(50)]
    others = [Writer(key=name, person=name, time="1") for name in ("ann", "bob")]
    identities = rank_identities([*sessions, *others])
    assert (len(identities), identities[0], identities[-2:]) == (MAX_IDENTITIES, sessions[0], tuple(others))


def test_writers_with_one_name_are_told_apart_by_key() -> None:
    assert len(rank_identities([Writer(key="a", person="job"), Writer(key="b", person="job")])) == 2
