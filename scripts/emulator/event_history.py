"""Record a client's writes in the emulator's CloudTrail event history, so that alerts can name an author.

MiniStack's own recording gives every call the same user, and names most S3 operations wrongly. These records
are only close enough to AWS's for a demonstration. Do not use them as evidence of what CloudTrail logs.
"""

import json
import urllib.request
import uuid
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any, Final

from driftwarden.core.formatting.timestamps import format_timestamp

ALICE: Final = "alice@example.com"
BOB: Final = "bob@example.com"
ADMIN_ROLE: Final = "Admin"
_READ_PREFIXES: Final = ("Describe", "Get", "List")


@dataclass(frozen=True, slots=True, kw_only=True)
class EditRecorder:
    """Records successful writes as those of a role session that uses the AWS CLI.

    Attributes:
        person: The name of the role session, such as `alice@example.com`.
    """

    endpoint: str
    account: str
    region: str
    person: str
    role: str = ADMIN_ROLE

    def attach(self, client: Any) -> None:
        """Record the writes that a boto3 client makes from now on."""
        client.meta.events.register("provide-client-params", _remember_parameters)
        client.meta.events.register("after-call", self._record_write)

    def _record_write(self, parsed: dict[str, Any], model: Any, context: dict[str, Any], **_: Any) -> None:
        if "Error" in parsed or model.name.startswith(_READ_PREFIXES):
            return
        role = {"type": "Role", "arn": f"arn:aws:iam::{self.account}:role/{self.role}"}
        record = {
            "eventID": str(uuid.uuid4()),
            "eventTime": format_timestamp(datetime.now(UTC)),
            "eventSource": f"{model.service_model.endpoint_prefix}.amazonaws.com",
            "eventName": model.name,
            "awsRegion": self.region,
            "recipientAccountId": self.account,
            "readOnly": False,
            "userAgent": "aws-cli/2",
            "userIdentity": {
                "type": "AssumedRole",
                "arn": f"arn:aws:sts::{self.account}:assumed-role/{self.role}/{self.person}",
                "sessionContext": {"sessionIssuer": role},
            },
            "requestParameters": context["logged_parameters"],
        }
        self.send(record)

    def send(self, record: dict[str, Any]) -> None:
        """Call the operation that `start_emulator.py` adds. MiniStack routes by the credential's scope."""
        credential = f"{self.account}/0/{self.region}/cloudtrail/aws4_request"
        headers = {
            "Authorization": f"AWS4-HMAC-SHA256 Credential={credential}",
            "Content-Type": "application/x-amz-json-1.1",
            "X-Amz-Target": "CloudTrail_20131101.AddRecord",
        }
        request = urllib.request.Request(self.endpoint, json.dumps(record).encode(), headers)  # noqa: S310 - our own
        with urllib.request.urlopen(request, timeout=60):  # noqa: S310 - our own
            pass


def _remember_parameters(params: dict[str, Any], context: dict[str, Any], **_: Any) -> None:
    logged = _to_camel_case(params, is_deep="IpPermissions" in params)
    # CloudTrail omits a function's variables (Lambda API reference, EnvironmentResponse).
    if "environment" in logged:
        logged["environment"] = {}
    context["logged_parameters"] = logged


def _to_camel_case(value: Any, *, is_deep: bool) -> Any:
    """Spell field names as CloudTrail does. Use `is_deep` only if no nested key is data, as a tag's is."""
    if isinstance(value, list):
        return [_to_camel_case(item, is_deep=is_deep) for item in value]
    if not isinstance(value, dict):
        return value
    if is_deep:
        value = {name: _to_camel_case(item, is_deep=True) for name, item in value.items()}
    return {name[0].lower() + name[1:]: item for name, item in value.items()}
