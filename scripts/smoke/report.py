"""The files for a bug report: the short result, and the full report with the recordings."""

import json
import platform
from collections.abc import Iterator, Sequence
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any, Final

import botocore

from driftwarden.aws.clients import Clients
from driftwarden.aws.error_codes import format_aws_error
from driftwarden.storage.s3 import AWS_ERRORS
from driftwarden.version import __version__
from scripts.smoke.names import RunNames
from scripts.smoke.redaction import mask_names, redact_report
from scripts.smoke.results import Row, format_table

RESULT: Final = Path("smoke-result.txt")
REPORT: Final = Path("smoke-report.json")
_MAX_LOG_EVENTS: Final = 5


def list_logged_errors(clients: Clients, names: RunNames) -> Iterator[str]:
    """Yield the first errors in each function's log. Call this before the cleanup deletes the logs."""
    logs = clients.retrying_client("logs")
    try:
        for group in logs.describe_log_groups(logGroupNamePrefix=f"{names.deployment}-")["logGroups"]:
            pages = clients.get_paginator("logs", "filter_log_events").paginate(
                logGroupName=group["logGroupName"],
                filterPattern="ERROR",
                PaginationConfig={"MaxItems": _MAX_LOG_EVENTS},
            )
            yield from (f"{group['logGroupName']}: {event['message']}" for event in pages.search("events"))
    except AWS_ERRORS as error:
        yield f"The logs could not be read ({format_aws_error(error)})."


def write_report(
    clients: Clients,
    *,
    location: str,
    table: Sequence[Row],
    transcript: Sequence[str],
    logged_errors: Sequence[str],
    recordings: Sequence[dict[str, Any]],
    email: str = "",
) -> None:
    """Write `RESULT` and `REPORT`, redacted. `location` is "AWS" or "emulator", and `email` the tester's."""
    document = {
        "ranOn": location,
        "region": clients.region,
        "versions": {
            "driftwarden": __version__,
            "botocore": botocore.__version__,
            "python": platform.python_version(),
            "system": platform.system(),
        },
        "table": [asdict(row) for row in table],
        "transcript": "\n".join(transcript).splitlines(),
        "loggedErrors": list(logged_errors),
        "recordings": list(recordings),
    }
    redacted = redact_report(document, clients.account_id, clients.caller_arn, email)
    RESULT.write_text(_format_result(redacted), encoding="utf-8")
    REPORT.write_text(json.dumps(redacted, indent=1) + "\n", encoding="utf-8")


def _format_result(redacted: dict[str, Any]) -> str:
    """Format the table after its redaction, because a line break could hide a name from that."""
    versions = ", ".join(f"{name} {version}" for name, version in redacted["versions"].items())
    rows = [Row(**row) for row in redacted["table"]]
    table = format_table([replace(row, evidence=list(map(mask_names, row.evidence))) for row in rows])
    return f"Smoke test: {redacted['ranOn']}, {redacted['region']}\n{versions}\n\n{table}\n"
