"""Provider of the single template's custom resource.

See the CloudFormation User Guide, "Custom resource request and response reference".
"""

from __future__ import annotations

import json
from typing import Any
from urllib.request import Request, urlopen

from driftwarden.aws.clients import get_default_clients
from driftwarden.aws.error_codes import format_aws_error
from driftwarden.fleet.deployment.lookup import stop_running_executions
from driftwarden.reports.storage.s3 import AWS_ERRORS


def handler(event: dict[str, Any], _context: object) -> None:
    """Stop the executions of `StateMachineArns` on deletion, and otherwise check `MaxStackNameLength`."""
    properties = event["ResourceProperties"]
    error = ""
    if event["RequestType"] == "Delete":
        try:
            stop_running_executions(get_default_clients(), properties["StateMachineArns"])
        except AWS_ERRORS as cause:
            error = (
                f"Could not stop the executions ({format_aws_error(cause)}). Stop them, then delete again."
            )
    elif len(event["StackId"].split("/")[1]) > int(properties["MaxStackNameLength"]):
        error = f"Choose a stack name of at most {properties['MaxStackNameLength']} characters."

    response = {
        **{key: event[key] for key in ("StackId", "RequestId", "LogicalResourceId")},
        # A new physical id would make CloudFormation delete the old one after an update.
        "PhysicalResourceId": event["LogicalResourceId"],
        "Status": "SUCCESS",
    }
    if error:
        response.update(Status="FAILED", Reason=error)

    # The URL is signed for an empty content type, and urllib would add one.
    request = Request(event["ResponseURL"], json.dumps(response).encode(), {"Content-Type": ""}, method="PUT")  # noqa: S310
    urlopen(request, timeout=30).close()  # noqa: S310 - CloudFormation supplies the URL
