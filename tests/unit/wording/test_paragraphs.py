"""Edits share a paragraph only if that hides nothing from the reader."""

import pytest

from driftwarden.wording.paragraphs import Paragraph, format_paragraphs

HEADING = "HIGH  the queue is not encrypted"


def format_two_edits(line: str) -> list[list[str]]:
    return list(format_paragraphs(Paragraph(HEADING, [name], [line]) for name in ("Orders", "Refunds")))


@pytest.mark.parametrize("line", ["  DelaySeconds: 0 -> 5", '  LogLevel: "INFO" -> "WARNING"'])
def test_edits_that_differ_only_in_their_resource_share_a_paragraph(line: str) -> None:
    assert format_two_edits(line) == [[HEADING, "Orders", "Refunds", line]]


@pytest.mark.parametrize(
    "line",
    [
        pytest.param("WARNING: REOPENS ACCESS: anyone can send messages", id="warning"),
        pytest.param('  Token: "***" -> "***"', id="masked"),
        pytest.param('  Policy: "ab...yz" -> "ab...yz"', id="shortened"),
        pytest.param("  the same change as above", id="omitted"),
    ],
)
def test_warning_or_incomplete_value_is_repeated_for_each_resource(line: str) -> None:
    assert format_two_edits(line) == [[HEADING, "Orders", line], [HEADING, "Refunds", line]]
