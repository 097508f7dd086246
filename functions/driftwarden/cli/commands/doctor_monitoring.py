"""The `doctor` checks of everything between a schedule and the person who receives an alert."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Final

from driftwarden.cli.commands.doctor_check import Check, catch_errors
from driftwarden.core.answer import combine_any
from driftwarden.core.deployment_outputs import ALARMS_OUTPUT, ALERTS_OUTPUT, CHAT_OUTPUT
from driftwarden.core.exit_codes import DRIFTED
from driftwarden.core.formatting.names import join_names
from driftwarden.core.installation import Installation
from driftwarden.core.model import UNKNOWN, StackId
from driftwarden.fleet.deployment import Deployment, FleetScanTarget, ScanTarget, StackScanTarget
from driftwarden.notifications.filter_policy import matches_filter_policy
from driftwarden.notifications.sinks.sns import get_owner_topic_prefix, is_confirmed, iter_subscriptions

_MAX_ALARM_NAMES: Final = 100
"""The limit of `AlarmNames` in DescribeAlarms."""
_MAX_WORKERS: Final = 2
"""Lambda allows 15 control plane requests per second."""
_MAX_LISTED_NAMES: Final = 5
_CRITICAL_ALERT: Final[dict[str, Any]] = {
    "kind": "drift",
    "severity": "critical",
    "change": "new",
    "repeat": "false",
    "exitStatus": DRIFTED,
}


def check_monitoring(deployment: Deployment) -> Iterator[Check]:
    """Check the schedules, the functions' concurrency, the alarms and the subscriptions."""
    resources = deployment.list_resources()
    yield from catch_errors("schedules", _check_schedules(deployment))
    yield from catch_errors("concurrency", _check_concurrency(deployment, resources["AWS::Lambda::Function"]))
    yield from catch_errors("alarms", _check_alarms(deployment, resources["AWS::CloudWatch::Alarm"]))
    topics, declared = resources["AWS::SNS::Topic"], len(resources["AWS::SNS::Subscription"])
    yield from catch_errors("subscriptions", _check_subscriptions(deployment, topics, declared))


def _check_schedules(deployment: Deployment) -> Iterator[Check]:
    pages = deployment.clients.get_paginator("scheduler", "list_schedules").paginate(State="ENABLED")
    scheduled = set(pages.search("Schedules[].Target.Arn"))
    targets: list[ScanTarget] = [
        *deployment.list_targets(StackScanTarget),
        *deployment.list_targets(FleetScanTarget),
    ]
    if stopped := [target.name for target in targets if target.arn not in scheduled]:
        message = f"No enabled schedule starts the scans of {join_names(stopped, _MAX_LISTED_NAMES)}."
        yield Check("fail", "schedules", message, "Enable or restore them in EventBridge Scheduler.")
    else:
        yield Check("ok", "schedules", f"{len(targets)} enabled.")


def _check_concurrency(deployment: Deployment, functions: Sequence[str]) -> Iterator[Check]:
    client = deployment.clients.retrying_client("lambda")
    with ThreadPoolExecutor(_MAX_WORKERS) as pool:
        responses = list(pool.map(lambda name: client.get_function_concurrency(FunctionName=name), functions))
    stopped = [
        name
        for name, response in zip(functions, responses, strict=True)
        if response.get("ReservedConcurrentExecutions") == 0
    ]
    if stopped:
        message = f"A reserved concurrency of 0 stops {join_names(stopped, _MAX_LISTED_NAMES)}."
        region = deployment.clients.region
        fix = f"Run `aws lambda delete-function-concurrency --function-name NAME --region {region}`."
        yield Check("fail", "concurrency", message, fix)
    else:
        yield Check("ok", "concurrency", f"{len(functions)} function(s) can run.")


def _check_alarms(deployment: Deployment, names: Sequence[str]) -> Iterator[Check]:
    topic = deployment.get_output(ALARMS_OUTPUT)
    paginator = deployment.clients.get_paginator("cloudwatch", "describe_alarms")
    alarms = {
        alarm["AlarmName"]: alarm
        for start in range(0, len(names), _MAX_ALARM_NAMES)
        for page in paginator.paginate(AlarmNames=names[start : start + _MAX_ALARM_NAMES])
        for alarm in page["MetricAlarms"]
    }
    missing = [name for name in names if name not in alarms]
    muted = [
        name
        for name, alarm in alarms.items()
        if not alarm.get("ActionsEnabled", True) or topic not in alarm.get("AlarmActions", ())
    ]
    if missing:
        # An ordinary deployment does not create a deleted resource again.
        fix = (
            "Restore them with `make deploy ARGS=--revert-drift`."
            if deployment.main.installation is Installation.CONFIG_FILE
            else f"Restore them with a change set of {deployment.main.name} in the REVERT_DRIFT mode."
        )
        yield Check("fail", "alarms", f"Deleted: {join_names(missing, _MAX_LISTED_NAMES)}.", fix)
    if muted:
        fix = f"Enable their actions, and make them notify {topic}."
        yield Check("fail", "alarms", f"These notify nobody: {join_names(muted, _MAX_LISTED_NAMES)}.", fix)
    if not (missing or muted):
        yield Check("ok", "alarms", f"{len(alarms)} notify the alarms topic.")


def _check_subscriptions(deployment: Deployment, topics: Sequence[str], declared: int) -> Iterator[Check]:
    outputs, alerts = deployment.main.outputs, deployment.get_output(ALERTS_OUTPUT)
    subscriptions = {topic: list(iter_subscriptions(deployment.clients, topic)) for topic in topics}
    has_chat = any(map(is_confirmed, subscriptions.get(outputs.get(CHAT_OUTPUT, ""), ())))
    alarms = outputs.get(ALARMS_OUTPUT, "")
    labels = {alerts: "alerts", alarms: "alarms"}
    critical_alerts = _list_critical_alerts(deployment)
    for topic, entries in subscriptions.items():
        topic_name = topic.rpartition(":")[2]
        name = f"subscriptions to {labels.get(topic, topic_name)}"
        has_alerts = topic == alerts or topic_name.startswith(get_owner_topic_prefix(deployment.main.name))
        if pending := [entry for entry in entries if not is_confirmed(entry)]:
            message = f"Not confirmed: {', '.join(map(_describe_endpoint, pending))}."
            yield Check("fail", name, message, "Open the confirmation link that SNS sent.")
        elif not entries and topic == outputs.get(CHAT_OUTPUT) and deployment.main.is_template:
            yield Check("ok", name, "No chat channel is connected.")
        elif not entries:
            is_needed = (has_alerts and not has_chat) or topic == alarms
            setting = {alerts: "alert_subscriptions", alarms: "alarm_subscriptions"}.get(topic)
            advice = setting and deployment.main.installation.advise(f"set {setting}")
            fix = f"Subscribe to {topic}{f', or {advice}' if advice else ''}."
            yield Check("fail" if is_needed else "warn", name, "No subscriber.", fix)
        elif has_alerts:
            yield _check_filters(deployment, name, entries, critical_alerts, "critical alert")
        elif topic == alarms:
            # CloudWatch sets no message attributes.
            yield _check_filters(deployment, name, entries, [{}], "alarm")
        else:
            yield Check("ok", name, f"{len(entries)} confirmed.")
    if (lost := declared - sum(map(len, subscriptions.values()))) > 0:
        message = f"{lost} configured subscription(s) expired unconfirmed or were cancelled."
        yield Check("fail", "subscriptions", message, "Subscribe them again in the SNS console.")


def _list_critical_alerts(deployment: Deployment) -> list[dict[str, Any]]:
    """Return the message attributes of a new critical finding in each watched stack."""
    alerts = [
        _describe_alert(scanner.stack_id, UNKNOWN if scanner.owner is None else scanner.owner or None)
        for scanner in deployment.list_targets(StackScanTarget)
    ]
    for fleet in deployment.list_targets(FleetScanTarget):
        if inventory := fleet.load_inventory(deployment.reports):
            alerts += (_describe_alert(member.stack_id, UNKNOWN) for member in inventory.members)
    return alerts or [
        _CRITICAL_ALERT | dict.fromkeys(("stack", "region", "account", "source", "owner"), UNKNOWN)
    ]


def _describe_alert(stack: StackId, owner: object) -> dict[str, Any]:
    location = {"stack": stack.name, "region": stack.region, "account": stack.account}
    return {**_CRITICAL_ALERT, **location, "source": stack.source.value, "owner": owner}


def _check_filters(
    deployment: Deployment,
    name: str,
    subscriptions: Sequence[Mapping[str, str]],
    messages: Sequence[Mapping[str, Any]],
    noun: str,
) -> Check:
    client = deployment.clients.retrying_client("sns")
    settings = (
        client.get_subscription_attributes(SubscriptionArn=entry["SubscriptionArn"])["Attributes"]
        for entry in subscriptions
    )
    delivered = combine_any(
        matches_filter_policy(attributes, message) for attributes in settings for message in messages
    )
    if delivered.is_yes:
        return Check("ok", name, f"{len(subscriptions)} confirmed.")
    fix = "Check the filter policies in the SNS console."
    if delivered.is_no:
        return Check("fail", name, f"The subscription filters let no {noun} through.", fix)
    return Check("warn", name, f"The filters may let no {noun} through: {delivered.reason}.", fix)


def _describe_endpoint(subscription: Mapping[str, str]) -> str:
    """Omit the credentials and path of a URL, because a webhook's path is its secret."""
    return re.sub(r"^(https?://)(?:[^/]*@)?([^/?#]*).*", r"\1\2", subscription["Endpoint"])
