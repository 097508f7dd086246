"""An observation answers repeated requests during a scan, and never afterwards."""

from unittest.mock import Mock

import pytest

from driftwarden.core.errors import ReadError
from driftwarden.core.model import SecretText
from driftwarden.read.observation import ResourceObservation
from driftwarden.resources.spec.responses import ResourceDeletedError


def test_answer_is_replayed_only_while_open():
    observation = ResourceObservation()
    send = Mock(side_effect=["scanned", "reverted"])
    with observation.open():
        assert observation.fetch("GetRole", send) == "scanned"
    assert observation.fetch("GetRole", send) == "reverted"
    with observation.open():
        assert observation.fetch("GetRole", send) == "scanned"


@pytest.mark.parametrize(
    ("error", "requests"),
    [
        (ResourceDeletedError(), 1),
        (ReadError("invalid", is_permanent=True), 1),
        (ReadError("denied", action="s3:ListBucket", is_permanent=True), 2),
        (ReadError("throttled"), 2),
    ],
)
def test_only_an_error_that_may_clear_is_retried(error, requests):
    observation = ResourceObservation()
    send = Mock(side_effect=error)
    with observation.open():
        for _ in range(2):
            with pytest.raises(type(error)):
                observation.fetch("GetRole", send)
    assert send.call_count == requests


def test_requests_that_differ_only_in_a_secret_get_their_own_answers():
    observation = ResourceObservation()
    with observation.open():
        answers = [observation.fetch({"Name": SecretText(name)}, Mock(return_value=name)) for name in "ab"]
    assert answers == ["a", "b"]
