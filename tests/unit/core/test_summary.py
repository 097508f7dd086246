"""The parts of a finding's sentence."""

from driftwarden.core.summary import Summary

SUMMARY = Summary("versioning is disabled").add_detail("Status changed")


def test_title_omits_the_detail_and_a_remark() -> None:
    summary = SUMMARY.add_remark("unchecked").add_label("partly undone")
    assert summary.text == "partly undone: versioning is disabled (Status changed) (unchecked)"
    assert (summary.title, summary.detail) == ("partly undone: versioning is disabled", "Status changed")


def test_sentence_that_was_stored_without_its_parts_is_its_own_title() -> None:
    assert Summary(SUMMARY.text).title == "versioning is disabled (Status changed)"
