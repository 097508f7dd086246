"""Checks of what SNS and EventBridge Scheduler deliver."""

import json
from datetime import UTC, datetime
from typing import Any

from driftwarden.aws.clients import Clients
from driftwarden.core.arns import parse_arn
from driftwarden.core.deployment_outputs import DIGEST_OUTPUT
from driftwarden.deployment.lookup import Deployment
from driftwarden.notifications.digest.state import DigestState
from driftwarden.storage.keys import DIGEST_STATE_KEY
from scripts.demo.walkthrough import CheckFailed, Inbox
from scripts.polling import poll
from scripts.smoke.results import Result, Verdict


def check_alarm(clients: Clients, alarm: str, inbox: Inbox, seconds: float) -> Result:
    """Set off an alarm, and wait for its message. CloudWatch publishes only when the state changes."""
    client = clients.retrying_client("cloudwatch")
    for state in ("OK", "ALARM"):
        client.set_alarm_state(AlarmName=alarm, StateValue=state, StateReason="Set by the smoke test")
    if inbox.find(lambda body: body.get("AlarmName") == alarm, seconds):
        return Result(Verdict.HOLDS, f"The message of {alarm} arrived.")
    items = client.describe_alarm_history(AlarmName=alarm, HistoryItemType="Action")["AlarmHistoryItems"]
    history = " ".join(f"{item['HistorySummary']} {item.get('HistoryData', '')}" for item in items[:1])
    return Result(Verdict.FAILS, f"No message of {alarm} arrived in {seconds:.0f} s. {history}".strip())


def check_digest(deployment: Deployment, inbox: Inbox, seconds: float) -> Result:
    """Invoke the digest function while findings are open, and wait for its message.

    The test makes today the day of the weekly list of open findings. Other days can have nothing to send.
    """
    bucket = deployment.reports
    state = DigestState(next_weekly_on=datetime.now(UTC).date().isoformat())
    bucket.put(DIGEST_STATE_KEY, state.to_json_bytes())
    client = deployment.clients.long_running_lambda_client()
    response = client.invoke(FunctionName=deployment.get_output(DIGEST_OUTPUT), Payload=b"{}")
    if response.get("FunctionError"):
        return Result(Verdict.FAILS, f"The digest function failed: {response['Payload'].read().decode()}")
    if not (digest := inbox.find(lambda body: body.get("kind") == "digest", seconds)):
        return Result(Verdict.FAILS, f"No digest arrived in {seconds:.0f} s.")
    if not bucket.get_body(digest["page"].removeprefix(f"s3://{bucket.name}/")):
        return Result(Verdict.FAILS, "The digest arrived, but the page that it links is missing.")
    return Result(Verdict.HOLDS, "Both exist. The test invoked the function, without its daily schedule.")


def check_filter(inbox: Inbox, alert: dict[str, Any], seconds: float) -> Result:
    """Check a queue whose filter policy admits all but digests, after an alert and a digest were sent."""
    if not inbox.find(lambda body: body == alert, seconds):
        return Result(Verdict.FAILS, f"The alert did not pass the filter in {seconds:.0f} s.")
    if inbox.find(lambda body: body.get("kind") == "digest", 0):
        return Result(Verdict.FAILS, "The digest passed the filter too.")
    return Result(Verdict.HOLDS, "The alert passed the filter, and no digest did.")


def create_denied_schedule(clients: Clients, name: str, original: str) -> None:
    """Copy a deployed schedule's role and dead-letter queue, for a function that does not exist.

    A rate schedule is due as soon as it exists, and the role's denied invocation is not retried.
    """
    scheduler = clients.retrying_client("scheduler")
    target: Any = scheduler.get_schedule(Name=original)["Target"]
    partition = parse_arn(clients.caller_arn).partition
    function = f"arn:{partition}:lambda:{clients.region}:{clients.account_id}:function:{name}"
    scheduler.create_schedule(
        Name=name,
        ScheduleExpression="rate(1 day)",
        FlexibleTimeWindow={"Mode": "OFF"},
        Target=target | {"Arn": function, "Input": json.dumps({"schedule": name})},
    )


def check_dead_letter(clients: Clients, queue_url: str, schedule: str, seconds: float) -> Result:
    """Wait for the event of `create_denied_schedule`, and delete it, so that its alarm can end."""
    sqs = clients.retrying_client("sqs")

    def receive() -> Any:
        response = sqs.receive_message(QueueUrl=queue_url, WaitTimeSeconds=1, MaxNumberOfMessages=10)
        return next((item for item in response.get("Messages", ()) if schedule in item["Body"]), None)

    if not (message := poll(receive, seconds)):
        return Result(Verdict.FAILS, f"The queue did not get the denied invocation in {seconds:.0f} s.")
    sqs.delete_message(QueueUrl=queue_url, ReceiptHandle=message["ReceiptHandle"])
    return Result(Verdict.HOLDS, "The queue got the denied invocation.")


def receive_alert(inbox: Inbox, finding_id: str, seconds: float) -> dict[str, Any]:
    """Wait for an alert that has a finding. Raises CheckFailed if none arrives."""

    def has_finding(body: dict[str, Any]) -> bool:
        return any(finding.get("id") == finding_id for finding in body.get("findings", ()))

    if alert := inbox.find(has_finding, seconds):
        return alert
    raise CheckFailed(f"No alert with the finding arrived in {seconds:.0f} s.")
