"""A fleet's report has the current name of each stack's account, also in a cached row."""

from coordinate_fleet.summary import _add_account_names
from driftwarden.core.stacks import SourceKind, StackId
from driftwarden.status.rows import build_unscanned_row

ACCOUNT = "111122223333"


def test_only_a_row_with_another_name_is_copied():
    new = build_unscanned_row(StackId(ACCOUNT, "us-east-1", "Shop", SourceKind.CLOUDFORMATION), "No report.")
    current, renamed = (new.model_copy(update={"account_name": name}) for name in ("production", "prod"))
    rows = [new, current, renamed]
    _add_account_names(rows, {ACCOUNT: "production"})
    assert [row.account_name for row in rows] == ["production"] * 3
    assert rows[1] is current
