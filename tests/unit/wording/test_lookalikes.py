"""A change that looks like none is marked. Ordinary text in another script is not."""

import json
from typing import Any

import pytest

from driftwarden.core.difference import Difference
from driftwarden.core.findings import Finding
from driftwarden.core.model import ABSENT, PropertyPath
from driftwarden.reports.text import format_finding_values
from driftwarden.secrets.output.findings import build_finding
from driftwarden.secrets.output.resolved_baseline import ResolvedBaseline
from driftwarden.wording.field_lines import describe_fields, describe_undo
from driftwarden.wording.sentence import summarize_finding
from tests.support.scan.snapshots import QUEUE
from tests.support.scanners import make_record

FAKE_HOST = "ex\u0430mple.com"
CYRILLIC_APP = "\u0430\u0440\u0440"


def build(expected: Any, live: Any, path: PropertyPath = ("Host",)) -> Finding:
    difference = Difference(path=path, expected=expected, live=live)
    return build_finding(difference, ResolvedBaseline(values={}), make_record(QUEUE))


def describe(finding: Finding) -> str:
    return "\n".join(map(str, describe_fields(finding)))


def build_policy(bucket: str) -> str:
    return json.dumps(
        {"Statement": [{"Effect": "Deny", "Action": "s3:*", "Resource": f"arn:aws:s3:::{bucket}"}]}
    )


def test_line_and_title_name_the_lookalike_in_both_directions() -> None:
    finding = build("example.com", FAKE_HOST)
    mark = "(lookalike characters: U+0061 latin small letter a, U+0430 cyrillic small letter a)"

    assert describe(finding) == f'Host: "example.com" -> "{FAKE_HOST}" {mark}'
    assert (
        summarize_finding(finding)
        == f"Host changed from example.com to {FAKE_HOST}, with lookalike characters"
    )
    assert "U+0430" in str(describe_undo(finding)[0])
    assert mark in "".join(line.text for line in format_finding_values(finding))


@pytest.mark.parametrize(
    ("expected", "live", "code"),
    [
        pytest.param("prod", "pr\u03bfd", "03BF", id="Greek"),
        pytest.param("Admin", "\u13aadmin", "13AA", id="Cherokee"),
        pytest.param("api", "\uff41\uff50\uff49", "FF41", id="fullwidth"),
        pytest.param("app", CYRILLIC_APP, "0430", id="whole word"),
        pytest.param("login", "log\u0131n", "0131", id="Latin"),
        pytest.param("paypal", "paypaI", "0049", id="ASCII"),
        pytest.param("pay-api", "pay\u2010api", "2010", id="hyphen"),
        pytest.param("a b", "a\u00a0b", "00A0", id="space"),
        pytest.param("caf\u00e9", "cafe\u0301", "00E9", id="decomposed"),
        pytest.param("\u043c\u0438\u0440", "\u043c\u0438p", "0070", id="Latin in Russian"),
        pytest.param("example.com/1", f"{FAKE_HOST}/2", "0430", id="with another change"),
        pytest.param("x" * 500 + " example.com", "x" * 500 + f" {FAKE_HOST}", "0430", id="long"),
        pytest.param(["a", "example.com"], ["a", "example.com", FAKE_HOST], "0430", id="added item"),
        pytest.param(["a", "app"], [CYRILLIC_APP, "a", "d"], "0430", id="replaced item"),
        pytest.param({"app": 1, "b": 2}, {CYRILLIC_APP: 1, "b": 2}, "0430", id="key"),
        pytest.param(ABSENT, {FAKE_HOST: 1}, "0430", id="key in an added object"),
        pytest.param(build_policy("example.com"), build_policy(FAKE_HOST), "0430", id="policy"),
        pytest.param(ABSENT, build_policy(FAKE_HOST), "0430", id="added policy"),
    ],
)
def test_lookalike_is_marked(expected: Any, live: Any, code: str) -> None:
    assert f"U+{code}" in describe(build(expected, live))


@pytest.mark.parametrize("key", ["\u041ewner", CYRILLIC_APP])
def test_added_tag_with_a_lookalike_key_is_marked(key: str) -> None:
    finding = build(ABSENT, "x", ("Tags", key))
    assert "cyrillic" in describe(finding)
    assert "lookalike" in summarize_finding(finding)


@pytest.mark.parametrize(
    "text",
    [
        "注文を処理するLambda関数",
        "Очередь заказов для Lambda",
        "ресурс",  # noqa: RUF001
        "Ουρά παραγγελιών",
        "Müller kap\u0131",
        "50 \u03bcs",
        json.dumps({"text": "one\nдва"}, ensure_ascii=False),  # noqa: RUF001
    ],
)
def test_ordinary_text_is_not_marked(text: str) -> None:
    for finding in (build("old", text), build(ABSENT, text, ("Tags", "Отдел")), build("説明", text)):
        assert "lookalike" not in describe(finding) + summarize_finding(finding)
