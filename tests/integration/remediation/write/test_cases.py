"""The cases in `tests/cases/reverts`: requests that AWS needs, although an emulator accepts others."""

import pytest

from tests.support.cases.loading import for_each_case
from tests.support.cases.reverts import CaseAccount, RevertCase


@for_each_case(RevertCase)
def test_revert_sends_the_requests_that_aws_needs(case: RevertCase, monkeypatch: pytest.MonkeyPatch) -> None:
    account = CaseAccount(case, monkeypatch)

    result = account.revert()

    assert account.requests == case.requests, f"{case.why}\n{result.output}"
    assert case.says in " ".join(result.output.split())
    assert result.status == case.status, result.output
