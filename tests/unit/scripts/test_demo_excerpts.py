"""`make demo` marks everything that it leaves out of a report or a message."""

from scripts.demo.excerpts import format_excerpt, shorten_links


def test_excerpt_keeps_the_order_and_marks_each_gap_once() -> None:
    report = {"a": 1, "b": 2, "exitStatus": 1, "findings": [{"level": "low", "rule": "G5"}], "c": 3}
    assert format_excerpt(report, {"level", "findings", "exitStatus"}).splitlines() == [
        "{",
        "  ...",
        '  "exitStatus": 1,',
        '  "findings": [',
        '    {"level": "low", ...}',
        "  ],",
        "  ...",
        "}",
    ]


def test_link_is_cut_after_its_service_and_the_rest_of_the_line_stays() -> None:
    line = "Start at https://console.aws.amazon.com/states/home?region=us-east-1#/view with: {}"
    assert shorten_links(line) == "Start at https://console.aws.amazon.com/states/... with: {}"
