"""The report of `make smoke` names neither the account nor the person who ran it."""

import json
from collections.abc import Callable
from pathlib import Path

import pytest

from scripts.smoke.redaction import redact_report

ACCOUNT = "210987654321"
SECRET = "wJalrXUtnFEMI7K7MDENGbPxRfiCYplantedKEY1"
CALLER = f"arn:aws:sts::{ACCOUNT}:assumed-role/AWSReservedSSO_Acme_1f/ann.lee"


@pytest.mark.parametrize(
    ("text", "private"),
    [
        (f"Signed with {SECRET}", SECRET),
        (f"%22{ACCOUNT}%22", ACCOUNT),
        ("arn:aws:organizations::310987654329:policy/o-k1b2c3d4e9/p-1", "310987654329"),
        ("arn:aws:organizations::310987654329:policy/o-k1b2c3d4e9/p-1", "k1b2c3d4e9"),
        (f"{CALLER} is not authorized", "Acme"),
        ("created by ann.lee-laptop", "ann.lee"),
        (f"arn:aws:iam::{ACCOUNT}:user/team/robert", "robert"),
        ("Owner: bob@acme.io", "acme.io"),
        ("AROA2Q3W4E5R6T7Y2U3I4", "2Q3W4E5R6T7Y2U3I4"),
        ("https://x.s3.amazonaws.com/a?X-Amz-Security-Token=IQoJb3JpZ2lu&X-Amz-Signature=1", "IQoJb3JpZ2lu"),
        (f"in {Path.home()}/clone/x.py", f"{Path.home()}/clone"),
    ],
)
def test_private_text_is_replaced_in_keys_and_values(
    monkeypatch: pytest.MonkeyPatch, leaks: Callable[[str, str], bool], text: str, private: str
) -> None:
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", SECRET)
    assert not leaks(json.dumps(redact_report({text: [{"Value": text}]}, ACCOUNT, CALLER)), private)


def test_own_roles_stay_readable() -> None:
    role = "assumed-role/dwsmoke-0123456789-Executor/session"
    assert redact_report(f"arn:aws:sts::{ACCOUNT}:{role}", ACCOUNT, CALLER).endswith(f"111122223333:{role}")


def test_pagination_tokens_are_replaced_and_still_match() -> None:
    pages = [{"NextToken": "opaque-1"}, {"nextToken": "opaque-1"}, {"Marker": "opaque-2"}]
    first, same, other = (value for page in redact_report(pages, ACCOUNT, CALLER) for value in page.values())
    assert (first == same, first == other, "opaque" in first) == (True, False, False)
