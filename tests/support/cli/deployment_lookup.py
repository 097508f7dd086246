"""Record and deny the requests with which the CLI looks for the deployment."""

from collections.abc import Callable
from typing import Any

import pytest
from botocore.client import BaseClient
from botocore.exceptions import ClientError

from tests.support.memory.memory_aws import build_client_error

OUTPUTS = {"DriftwardenDeployment": "Driftwarden", "ReportsBucket": "reports", "ControlBucket": "control"}


def deny(operation: str, message: str = "denied") -> ClientError:
    return build_client_error("AccessDenied", operation, message=message)


class Requests:
    """Records each request as (operation, region, parameters). `fail` returns the error of one, if any."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.sent: list[tuple[str, str, Any]] = []
        self.fail: Callable[[str, str, Any], Any] = lambda *_: None
        original = BaseClient._make_api_call

        def call(client: Any, operation: str, params: Any) -> Any:
            self.sent.append((operation, client.meta.region_name, params))
            if error := self.fail(*self.sent[-1]):
                raise error
            return original(client, operation, params)

        monkeypatch.setattr(BaseClient, "_make_api_call", call)

    def pop_searched_regions(self) -> list[str]:
        sent, self.sent = self.sent, []
        return sorted(region for _, region, params in sent if params.get("StackName") == "Driftwarden")
