"""The `doctor` check that a CloudTrail trail is logging, which `watch_events` needs.

Without a trail, EventBridge gets no events about API calls (EventBridge User Guide, "AWS service events
delivered via AWS CloudTrail"). Nothing fails then, but each edit waits for the scheduled scan.
"""

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.aws.clients import Clients
from driftwarden.aws.error_codes import format_aws_error
from driftwarden.cli.commands.doctor.check import Check
from driftwarden.storage.s3 import AWS_ERRORS

_NAME: Final = "CloudTrail trail"
_NEED: Final = "`watch_events` needs such a trail. Without it, edits wait for the scheduled scan."


def check_trail(clients: Clients) -> Check:
    """Check that a trail logs the management writes of the deployment's account and region.

    An organization's trail, and another region's multi-region trail, are listed as shadow trails. They can be
    read only by ARN (CloudTrail API Reference, `DescribeTrails` and `GetTrailStatus`).
    """
    client = clients.retrying_client("cloudtrail")
    scope = f"management writes in {clients.region} of account {clients.account_id}"
    trails = []
    problem = ""
    try:
        trails = client.describe_trails(includeShadowTrails=True)["trailList"]
    except AWS_ERRORS as error:
        problem = format_aws_error(error)
    for trail in trails:
        try:
            if _logs_writes(client, trail):
                return Check("ok", _NAME, f"{trail['Name']} logs {scope}.")
        except AWS_ERRORS as error:
            problem = f"trail {trail['Name']}: {format_aws_error(error)}"

    if problem:
        message = f"Could not tell whether a trail logs {scope} ({problem}). {_NEED}"
        return Check("warn", _NAME, message, "Check the trails in the CloudTrail console.")
    fix = "Create or start a trail that logs management events, or set `watch_events = false`."
    return Check("warn", _NAME, f"No trail logs {scope}. {_NEED}", fix)


def _logs_writes(client: Any, trail: Mapping[str, Any]) -> bool:
    if not client.get_trail_status(Name=trail["TrailARN"])["IsLogging"]:
        return False
    if not trail.get("HasCustomEventSelectors"):
        return True  # By default, a trail logs all management events.

    response = client.get_event_selectors(TrailName=trail["TrailARN"])
    for selector in response.get("EventSelectors", ()):
        if selector.get("IncludeManagementEvents") and selector.get("ReadWriteType") != "ReadOnly":
            return True
    for selector in response.get("AdvancedEventSelectors", ()):
        values = {field["Field"]: field.get("Equals") for field in selector["FieldSelectors"]}
        if values.get("eventCategory") == ["Management"] and values.get("readOnly") != ["true"]:
            return True
    return False
