"""Starts scans for a batch of change events.

A change event is a CloudTrail record of a write. Each stack has an index of its resources' names, which shows
whether the write concerns it. Each affected stack gets a scan event that lists the writes under `touched`. A
stack that the configuration lists has its own scanner, which is invoked. A fleet's scans go to a queue.
"""

import json
import threading
import uuid
from collections import Counter
from collections.abc import Mapping
from functools import cache
from typing import Any, Final

from driftwarden.aws.clients import get_default_clients
from driftwarden.aws.error_codes import format_aws_error, get_error_code
from driftwarden.cloudtrail.change_events.resource_index import ResourceIndex
from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.errors import PublishError
from driftwarden.core.grouping import group_by
from driftwarden.storage.s3 import AWS_ERRORS
from process_change_events.environment import ChangeEventEnvironment
from process_change_events.requests import build_rescan_requests, list_regions, parse_message_bodies
from process_change_events.routing import StackRouter
from runtime.function import logger

_MIN_QUOTA_SHARE: Final = 0.05
"""With less, loading a stack would delay its alert by minutes."""
_queue_lock: Final = threading.Lock()


def process_batch(event: Mapping[str, Any], environment: ChangeEventEnvironment) -> dict[str, Any]:
    """Process one SQS batch. Raises PublishError if loading an index or starting a scan fails."""
    account = environment.reports_bucket_owner
    messages = list(parse_message_bodies(event))
    router = StackRouter(environment)
    indexes = router.load_indexes(list_regions(messages, account))
    scans = []
    for request in build_rescan_requests(messages, indexes, environment.own_roles, account):
        full_scan = router.get_scan_event(request.index.stack_id) or {}
        for scan in request.build_events(full_scan):
            scans.append((request.index, scan))
    _share_quotas(scans)

    errors = []

    def start_in_order(own: list[tuple[ResourceIndex, dict[str, Any]]]) -> int:
        started = 0
        for index, scan in own:
            try:
                started += _start_scan(index, scan, environment)
            except AWS_ERRORS as error:
                errors.append(f"{scan['stack']} ({format_aws_error(error)})")
        return started

    started = sum(map_concurrently(start_in_order, group_by(scans, lambda item: item[0].stack_id).values()))
    if errors:
        raise PublishError(
            f"{len(errors)} scans are delayed because they could not be started. "
            f"The first is the scan of {min(errors)}. "
            "Check that this function's role may invoke the scan functions and use the scan queue."
        )
    response = {"messages": len(messages), "scans": started}
    logger.info("Change events processed", extra={"result": response})
    return response


def _share_quotas(scans: list[tuple[ResourceIndex, dict[str, Any]]]) -> None:
    """Divide each account's API quotas among the scans of its listed stacks, by their number of writes.

    Listed stacks have their own functions, which run concurrently. A fleet's scans wait in a queue.
    """
    concurrent = [(index.account, scan) for index, scan in scans if not _is_fleet_scan(scan)]
    writes = Counter[str]()
    for account, scan in concurrent:
        writes[account] += len(scan["touched"])
    for account, scan in concurrent:
        share = len(scan["touched"]) / writes[account]
        if share < 1:
            scan["quotaShare"] = max(share, _MIN_QUOTA_SHARE)


def _is_fleet_scan(scan: Mapping[str, Any]) -> bool:
    return "fleet" in scan


def _start_scan(index: ResourceIndex, scan: Mapping[str, Any], environment: ChangeEventEnvironment) -> bool:
    """Return whether the scan was started, which it is not if its scanner function was deleted."""
    clients = get_default_clients()
    payload = json.dumps(scan)
    if _is_fleet_scan(scan):
        with _queue_lock:
            url = _get_queue_url(environment.scan_queue)
        # A message group is processed one message at a time, and some quotas span an account's regions.
        clients.retrying_client("sqs").send_message(
            QueueUrl=url,
            MessageBody=payload,
            MessageGroupId=index.account,
            MessageDeduplicationId=uuid.uuid4().hex,
        )
        return True
    try:
        clients.retrying_client("lambda").invoke(
            FunctionName=index.scanner, InvocationType="Event", Payload=payload.encode()
        )
    except AWS_ERRORS as error:
        if get_error_code(error) != "ResourceNotFoundException":
            raise
        logger.warning("The scanner function of %s no longer exists", index.stack)
        return False
    return True


@cache
def _get_queue_url(name: str) -> str:
    return get_default_clients().retrying_client("sqs").get_queue_url(QueueName=name)["QueueUrl"]
