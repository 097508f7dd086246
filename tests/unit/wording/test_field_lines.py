"""The line for each changed field."""

import json
import re
from typing import Any

import pytest

from driftwarden.core.difference import Difference
from driftwarden.core.findings import Finding
from driftwarden.core.model import ABSENT, PropertyPath
from driftwarden.secrets.by_value.redact import Redactor
from driftwarden.secrets.output.findings import build_finding, redact_again
from driftwarden.secrets.output.resolved_baseline import ResolvedBaseline
from driftwarden.wording.field_lines import describe_fields, describe_undo, format_lines
from tests.support.scan.snapshots import QUEUE
from tests.support.scanners import make_record

TOPIC = "arn:aws:sns:us-east-1:111122223333:Shop-OrdersTopic1A2B3C4D-x7Kq9mP2vL5n"


def redact(expected: Any, live: Any, path: PropertyPath = ("Value",)) -> Finding:
    difference = Difference(path=path, expected=expected, live=live)
    return build_finding(difference, ResolvedBaseline(values={}), make_record(QUEUE))


def describe(expected: Any, live: Any, path: PropertyPath = ("Value",)) -> list[str]:
    return list(map(str, describe_fields(redact(expected, live, path), TOPIC)))


@pytest.mark.parametrize(
    ("expected", "live", "lines"),
    [
        ("10", 30, ["Value: 10 -> 30"]),
        (ABSENT, 30, ["Value: (not set) -> 30"]),
        (30, ABSENT, ["Value: 30 -> (not set)"]),
        (ABSENT, "on", ['Value: added "on"']),
        (ABSENT, ABSENT, []),
        (["a", "b"], ["a", "c"], ['Value: "b" -> "c"']),
        (["a", "b"], ["c", "a", "d"], ['Value: added "c", "d"', 'Value: removed "b"']),
        ({"A": 1, "B": 2}, {"A": 1, "B": 3, "C": "x"}, ["Value.B: 2 -> 3", 'Value.C: added "x"']),
        ([{"Days": 1, "On": True}], [{"Days": 2, "On": True}], ["Value[0].Days: 1 -> 2"]),
        ('{"A": 1, "B": 2}', '{"A": true, "B": 3}', ["Value.A: 1 -> true", "Value.B: 2 -> 3"]),
        ('{"A": [0], "B": 2}', '{"A": [false], "B": 3}', ["Value.A: 0 -> false", "Value.B: 2 -> 3"]),
        ('{"[x]": 1}', '{"[x]": 2}', ['Value."[x]": 1 -> 2']),
        ({"[[x]]": 1, "[]": 1}, {"[[x]]": 2}, ['Value."[[x]]": 1 -> 2', 'Value."[]": 1 -> (not set)']),
        ("***", "***", ['Value: "***" (a masked part changed)']),
        ("a", "b\x1b[2J", ['Value: "a" -> "b\\u001b[2J"']),
    ],
)
def test_line_has_the_field_and_both_values(expected: Any, live: Any, lines: list[str]) -> None:
    assert describe(expected, live) == lines


def test_new_spacing_of_a_masked_json_text_is_not_told_as_a_changed_secret() -> None:
    (line,) = describe('{"Password": "hunter2-x9"}', '{ "Password":"hunter2-x9" }')
    assert line.endswith(" (its spacing or a masked part changed)")


def test_changed_secret_in_a_json_text_is_named() -> None:
    lines = describe('{"Password": "hunter2-x9"}', '{ "Password":"hunter3-y8" }')
    assert lines == ['Value.Password: "*** (#1)" -> "*** (#2)"']


def test_long_text_is_cut_at_a_separator_and_keeps_its_quotes() -> None:
    start = f"arn:aws:ecs:eu-west-1:111122223333:{'long' * 20}/task-definition/api-prod"
    assert describe(f"{start}:12", f"{start}:11") == [
        'Value: ".../task-definition/api-prod:12" -> ".../task-definition/api-prod:11"'
    ]


def test_long_text_is_cut_around_its_difference() -> None:
    padding = "word " * 100
    (line,) = describe(f"{padding}good {padding}", f"{padding}evil {padding}")
    assert " good " in line
    assert " evil " in line
    assert len(line) < 200


def test_added_thing_says_who_gets_data_before_it_lists_ids() -> None:
    ids = {f"Marker{number}": "x" * 90 for number in range(6)}
    child = {
        "Id": "4d19",
        "TopicArn": TOPIC,
        "Note": "",
        **ids,
        "Protocol": "email",
        "Endpoint": "a@example.net",
    }
    (line,) = describe(ABSENT, child, ("Subscriptions", "4d19"))
    assert line.startswith(
        'Subscriptions.4d19: added {"Protocol":"email","Endpoint":"a@example.net","Marker0"'
    )
    assert line.endswith("} and 3 more fields")


def test_added_policy_has_a_line_for_each_statement() -> None:
    statements = [{"Effect": "Allow", "Action": action} for action in ("s3:GetObject", "s3:PutObject")]
    assert describe(ABSENT, {"Version": "2012-10-17", "Statement": statements}, ("Policy",)) == [
        'Policy.Statement: added {"Effect":"Allow","Action":"s3:GetObject"}',
        'Policy.Statement: added {"Effect":"Allow","Action":"s3:PutObject"}',
    ]


def test_added_tag_does_not_repeat_its_key() -> None:
    tag = {"Key": "CostCenter", "Value": "42"}
    assert describe(ABSENT, tag, ("Tags", "CostCenter")) == ['Tags.CostCenter: added "42"']


def test_undo_reads_from_the_live_value_to_the_expected_one() -> None:
    finding = redact([{"Id": "a", "Days": 365}], [{"Id": "a", "Days": 17}, {"Id": "b"}])
    assert list(map(str, describe_undo(finding))) == ["Value[a].Days: 17 -> 365", 'Value: removes {"Id":"b"}']


def test_lines_beyond_the_limit_are_counted() -> None:
    assert format_lines(["a", "b", "c"], 2, omitted=4) == ["a", "b", "... and 5 more changes"]


def test_secret_that_becomes_known_later_leaves_the_fields_too() -> None:
    finding = redact([{"Id": "a", "Host": "old"}], [{"Id": "a", "Host": "kanari-7f3a9c1e"}])
    redactor = Redactor()
    redactor.add("kanari-7f3a9c1e")
    assert list(map(str, describe_fields(redact_again(finding, redactor)))) == [
        'Value[a].Host: "old" -> "***"'
    ]


def test_each_edit_of_a_long_text_has_a_line() -> None:
    padding = "".join(f"var step{number} = {number};\n" for number in range(40))
    first, second = describe(f"ttl = 60;\n{padding}return home;", f"ttl = 61;\n{padding}return evil;")
    assert re.fullmatch(r'Value: "ttl = 60;.*" -> "ttl = 61;.*"', first)
    assert re.fullmatch(r'Value: ".* home;" -> ".* evil;"', second)


ROLES = [f"arn:aws:iam::111122223333:role/worker{number}" for number in range(90)]


@pytest.mark.parametrize("unusual", ["*", "arn:aws:iam::999988887777:role/worker"])
def test_long_list_of_an_added_thing_starts_with_its_unusual_value(unusual: str) -> None:
    (line,) = describe(ABSENT, {"Principals": [*ROLES[:40], unusual, *ROLES[40:]]})
    assert line.startswith(f'Value: added {{"Principals":["{unusual}","{ROLES[0]}",')
    assert line.endswith(f'"] and {91 - line.count(",") - 1} more}}')


def test_undo_shows_all_that_it_removes() -> None:
    (line,) = describe_undo(redact(ABSENT, {"Principals": ROLES, "Note": "x" * 900}))
    assert json.loads(line.change.removeprefix("removes ")) == {"Principals": ROLES, "Note": "x" * 900}
