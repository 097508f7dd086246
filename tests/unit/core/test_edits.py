"""Which findings are one edit."""

import pytest

from driftwarden.core.edits import EditKey, group_edits
from driftwarden.core.finding_status import Certainty, ChangeActor
from driftwarden.core.severity import SeverityLevel


def group(**findings: str) -> list[str]:
    """Group findings that are given as `context,request id,level,rule`, and return each edit's names."""

    def identify(name: str) -> EditKey:
        context, request_id, level, rule = findings[name].split(",")
        return EditKey(context, request_id, SeverityLevel(level), rule)

    return ["".join(edit) for edit in group_edits(findings, identify)]


def test_request_is_one_edit_that_starts_with_its_worst_finding() -> None:
    assert group(a="fn,1,low,TEXT", b="fn,1,critical,LAYER", c="fn,1,medium,SIZE") == ["bca"]


def test_request_for_two_resources_is_two_edits() -> None:
    assert group(a="one,1,low,TEXT", b="two,1,critical,LAYER") == ["a", "b"]


def test_other_request_is_listed_with_an_edit_only_if_it_has_the_rating_of_the_worst_finding() -> None:
    edits = group(a="sg,1,critical,SSH", b="sg,1,low,TEXT", c="sg,2,critical,SSH", d="sg,3,low,TEXT")
    assert edits == ["acb", "d"]


def test_findings_without_a_request_are_grouped_by_rating() -> None:
    assert group(a="s3,,high,PAB", b="s3,,high,LOG", c="s3,,high,PAB", d="s3,,low,PAB") == ["ac", "b", "d"]


def test_groups_do_not_depend_on_the_order_of_equally_severe_findings() -> None:
    assert group(a="s3,1,high,LOG", b="s3,1,high,PAB", c="s3,2,high,PAB") == ["ab", "c"]
    assert group(b="s3,1,high,PAB", a="s3,1,high,LOG", c="s3,2,high,PAB") == ["ba", "c"]


@pytest.mark.parametrize(
    ("certainty", "event_id", "request_id"),
    [("exact", "e1", "e1"), ("operation", "e1", "e1"), ("resource only", "e1", ""), ("exact", "***", "")],
)
def test_request_of_a_write(certainty: Certainty, event_id: str, request_id: str) -> None:
    url = f"https://console.aws.amazon.com/cloudtrailv2/home?region=eu-west-1#/events/{event_id}"
    who = ChangeActor(person="ann", tool="", event="Put", time="", certainty=certainty, url=url)
    assert who.request_id == request_id
