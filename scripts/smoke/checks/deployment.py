"""Checks of the deployed functions, buckets and alarms."""

import json
import re
from collections.abc import Mapping, Sequence
from typing import Any, Final

from driftwarden.aws.clients import Clients
from driftwarden.state.cloudformation.api import Item
from driftwarden.storage.keys import HISTORY_PAGE_KEY, START_PAGE_KEY, STATUS_PAGE_KEY
from driftwarden.storage.s3 import ReportBucket
from scripts.polling import poll
from scripts.smoke.names import REVISION_PARAMETER
from scripts.smoke.results import Result, Verdict
from scripts.smoke.stacks import Stack

_REJECTION: Final = "UsageError"
"""The `errorType` with which a handler rejects an empty event."""
_EMULATOR_ERROR: Final = "Runtime.HandlerError"
"""The emulator gives every exception this type, so only the message shows a rejection."""
_REJECTION_MESSAGE: Final = re.compile(r"The event is not|The [\w ]+ is not valid|Invalid fleet event")


def check_functions_start(clients: Clients, functions: Sequence[str]) -> Result:
    """Invoke each function with an empty event. Its handler must accept or reject the event.

    Any other error fails. Lambda has several names for a lack of memory, and a handler reports a failed
    lazy import as DriftwardenError.
    """
    if not functions:
        return Result(Verdict.NOT_CHECKED, "The deployment has no function.")
    client = clients.long_running_lambda_client()
    failures = []
    platforms = set()
    for name in functions:
        configuration = client.get_function_configuration(FunctionName=name)
        platforms.add(f"{configuration['Runtime']} on {configuration['Architectures'][0]}")
        response = client.invoke(FunctionName=name, Payload=b"{}")
        if not response.get("FunctionError"):
            continue
        error = json.loads(response["Payload"].read())
        if not _is_rejection(error):
            failures.append(f"{name}: {error.get('errorType')}: {error.get('errorMessage')}")
    if failures:
        return Result(Verdict.FAILS, " ".join(failures))
    return Result(Verdict.HOLDS, f"{len(functions)} functions started under {', '.join(sorted(platforms))}.")


def _is_rejection(error: Mapping[str, Any]) -> bool:
    if error.get("errorType") == _EMULATOR_ERROR:
        return bool(_REJECTION_MESSAGE.match(error["errorMessage"]))
    is_during_import = "in <module>" in str(error.get("stackTrace"))
    return error.get("errorType") == _REJECTION and not is_during_import


def check_throttle_survives(stack: Stack, function: str) -> Result:
    """Throttle a function as docs/guides/emergency.md does, and update it through its stack.

    No template sets a reserved concurrency, so an update should leave it alone, but AWS does not promise
    that. The function stays throttled afterwards.
    """
    client = stack.clients.retrying_client("lambda")
    client.put_function_concurrency(FunctionName=function, ReservedConcurrentExecutions=0)
    revision = "2"
    stack.update({REVISION_PARAMETER: revision}, UsePreviousTemplate=True)

    reserved = client.get_function_concurrency(FunctionName=function).get("ReservedConcurrentExecutions")
    if reserved != 0:
        return Result(Verdict.FAILS, "The update of the stack removed the function's throttle.")
    environment = client.get_function_configuration(FunctionName=function)["Environment"]
    if environment.get("Variables", {}).get(REVISION_PARAMETER) != revision:
        return Result(Verdict.NOT_CHECKED, "The update of the stack did not change the function.")
    return Result(Verdict.HOLDS, "CloudFormation updated the function, and its reserved concurrency is 0.")


def check_log_line(clients: Clients, function: str, seconds: float) -> Result:
    """Wait for a line in the log group of a function that has been invoked."""
    group = _find_log_group(clients, function)
    pages = clients.get_paginator("logs", "filter_log_events").paginate(logGroupName=group)
    if poll(lambda: next(pages.search("events"), None), seconds):
        return Result(Verdict.HOLDS, f"The log group {group} has a line.")
    return Result(Verdict.FAILS, f"The function ran, but {group} is still empty after {seconds:.0f} s.")


def check_scheduled_scan(clients: Clients, scanners: Sequence[str], seconds: float) -> Result:
    """Wait until one of the listed stacks' scanners, given by ARN, logs a scan that its schedule started.

    Each log line has the invoked ARN. The test and the gate invoke an alias, but a schedule does not. A
    scanner skips its scan if the test is scanning the same stack, so that line counts too.
    """
    groups = {arn: _find_log_group(clients, arn) for arn in scanners}

    def has_scanned(arn: str) -> bool:
        pages = clients.get_paginator("logs", "filter_log_events").paginate(logGroupName=groups[arn])
        lines = pages.search("events[].message")
        return any(f'"{arn}"' in line and re.search("Scan (completed|skipped)", line) for line in lines)

    if poll(lambda: any(map(has_scanned, scanners)), seconds):
        return Result(Verdict.HOLDS, "A scanner logged a scan that its schedule started.")
    return Result(Verdict.FAILS, f"No scanner logged a scheduled scan in a further wait of {seconds:.0f} s.")


def _find_log_group(clients: Clients, function: str) -> str:
    configuration = clients.retrying_client("lambda").get_function_configuration(FunctionName=function)
    return configuration["LoggingConfig"]["LogGroup"]


def check_pages(bucket: ReportBucket, stack: str, seconds: float) -> Result:
    """Wait until the start page links the status page, and that and the history page name an edited stack."""
    missing = {START_PAGE_KEY: "status.html", STATUS_PAGE_KEY: stack, HISTORY_PAGE_KEY: stack}

    def are_complete() -> bool:
        for key, text in tuple(missing.items()):
            if text.encode() in (bucket.get_body(key) or b""):
                del missing[key]
        return not missing

    if not poll(are_complete, seconds):
        return Result(Verdict.FAILS, f"Missing or incomplete after {seconds:.0f} s: {', '.join(missing)}.")
    return Result(Verdict.HOLDS, "All three exist, and the status and history pages name the edited stack.")


def check_lifecycle_rules(stack_events: Sequence[Item], template: Mapping[str, Any]) -> Result:
    """Check that the template's buckets with lifecycle rules were created, even if their stack failed."""
    events = [event for event in stack_events if event.get("ResourceType") == "AWS::S3::Bucket"]
    if failure := next(filter(_is_lifecycle_failure, events), None):
        return Result(Verdict.FAILS, f"{failure['LogicalResourceId']}: {failure['ResourceStatusReason']}")
    created = {e["LogicalResourceId"] for e in events if e["ResourceStatus"] == "CREATE_COMPLETE"}
    counts = {
        name: len(resource["Properties"]["LifecycleConfiguration"]["Rules"])
        for name, resource in template["Resources"].items()
        if "LifecycleConfiguration" in resource.get("Properties", {})
    }
    if missing := sorted(counts.keys() - created):
        return Result(Verdict.NOT_CHECKED, f"The stack failed before it had created {', '.join(missing)}.")
    return Result(Verdict.HOLDS, f"S3 accepted the {sum(counts.values())} rules of {len(counts)} buckets.")


def _is_lifecycle_failure(event: Item) -> bool:
    """S3 says, for example, "Found overlapping prefixes". A denial of the request proves nothing."""
    reason = event.get("ResourceStatusReason", "").lower()
    is_about_rules = re.search(r"lifecycle|overlap|prefix|\brules?\b", reason)
    return event["ResourceStatus"] == "CREATE_FAILED" and bool(is_about_rules) and "authorized" not in reason


def check_no_alarm(clients: Clients, names: Sequence[str]) -> Result:
    """Check that none of the deployment's alarms, of which there are under 100, is in the state ALARM."""
    pages = clients.get_paginator("cloudwatch", "describe_alarms").paginate(AlarmNames=names)
    alarms = list(pages.search("MetricAlarms[]"))
    if raised := [alarm for alarm in alarms if alarm["StateValue"] == "ALARM"]:
        reasons = (f"{alarm['AlarmName']}: {alarm.get('StateReason', '')}" for alarm in raised)
        return Result(Verdict.FAILS, " ".join(reasons))
    if len(alarms) < len(names):
        return Result(Verdict.NOT_CHECKED, f"CloudWatch has only {len(alarms)} of {len(names)} alarms.")
    return Result(Verdict.HOLDS, f"None of {len(alarms)} alarms is in the state ALARM.")
