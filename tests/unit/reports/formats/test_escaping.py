"""Resource-controlled text cannot use the syntax of an output format."""

import csv
import json

import pytest

from driftwarden.core.difference import Difference
from driftwarden.core.model import Outcome
from driftwarden.reports.document import ScanReport
from driftwarden.reports.formats import sarif
from driftwarden.reports.formats.csv import render as render_csv
from tests.support.reports.views import make_finding, make_view


def make_hostile_view(text: str) -> ScanReport:
    changes = (Difference(path=("Description",), expected="", live=text),)
    return make_view(
        make_finding(Outcome.DRIFTED, text, "AWS::SQS::Queue", changes=changes), warnings=(text,)
    )


def test_sarif_messages_have_no_links_or_placeholders() -> None:
    (run,) = json.loads(sarif.render([make_hostile_view(r"\[fix](https://e.test) {0}")]))["runs"]
    for entry in (*run["results"], *run["invocations"][0]["toolExecutionNotifications"]):
        assert r"\\\[fix\](https://e.test) {{0}}" in entry["message"]["text"]


@pytest.mark.parametrize("delimiter", ",;\t")
@pytest.mark.parametrize("text", ["a;=1+1;", "a; @SUM(1)", 'a;"=1', " =1", "a,=1", "a\t=1"])
def test_no_csv_cell_is_a_formula_in_any_locale(text: str, delimiter: str) -> None:
    rows = csv.reader(render_csv([make_hostile_view(text)]).decode().splitlines(), delimiter=delimiter)
    assert not [cell for row in rows for cell in row if cell.lstrip().startswith(("=", "@"))]
