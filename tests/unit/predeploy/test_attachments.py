"""Which verdicts make `predeploy` list what another stack attached, such as a queue's policy."""

import pytest

from driftwarden.predeploy.check import _endangers_attachment
from driftwarden.predeploy.new_stack import ChangeSet, NewStack
from driftwarden.predeploy.report import DeployVerdict


@pytest.mark.parametrize("is_drift_aware", [False, True])
@pytest.mark.parametrize(
    ("verdict", "is_listed"),
    [
        ("replacesResource", True),
        ("mayReplaceResource", True),
        ("undetermined", True),
        ("adopted", False),
        ("stays", False),
    ],
)
def test_attachment_is_listed_if_its_resource_may_be_replaced_or_the_update_is_unknown(
    verdict: str, *, is_listed: bool, is_drift_aware: bool
) -> None:
    change_set = ChangeSet(
        listed=frozenset(), replaced=frozenset(), not_replaced=frozenset(), is_drift_aware=is_drift_aware
    )
    new = NewStack(change_set=change_set)
    assert _endangers_attachment(DeployVerdict(verdict), new, None, ("Policy",)) is is_listed
