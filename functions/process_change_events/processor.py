"""Starts scans for a batch of change events."""

from __future__ import annotations

import json
import uuid
from collections import Counter
from collections.abc import Mapping
from functools import cache
from typing import Any, Final

from driftwarden.aws.clients import get_default_clients
from driftwarden.aws.error_codes import format_aws_error, get_error_code
from driftwarden.core.errors import PublishError
from driftwarden.reports.storage.s3 import AWS_ERRORS
from driftwarden.scan.cloudtrail.change_events.matching import KnownPrincipals
from driftwarden.scan.cloudtrail.change_events.resource_index import ResourceIndex
from process_change_events.environment import ChangeEventEnvironment
from process_change_events.requests import build_rescan_requests, list_regions, parse_message_bodies
from process_change_events.routing import StackRouter
from runtime.function import logger

_MIN_QUOTA_SHARE: Final = 0.05
"""With less, loading a stack would delay its alert by minutes."""


def process_batch(event: Mapping[str, Any], environment: ChangeEventEnvironment) -> dict[str, Any]:
    """Process one SQS batch. Raises PublishError if loading an index or starting a scan fails."""
    account = environment.reports_bucket_owner
    messages = list(parse_message_bodies(event))
    router = StackRouter(environment)
    indexes = router.load_indexes(list_regions(messages, account))
    principals = KnownPrincipals(
        deployers=environment.deployers, revert_roles=frozenset(environment.own_roles)
    )
    scans = [
        (request.index, scan)
        for request in build_rescan_requests(messages, indexes, principals, account)
        for scan in request.build_events(router.get_scan_event(request.index.stack_id) or {})
    ]
    # Listed stacks have their own functions, which run concurrently.
    concurrent = Counter(i.account for i, scan in scans if "fleet" not in scan for _ in scan["touched"])
    started, errors = 0, []
    for index, scan in scans:
        if "fleet" not in scan and (share := len(scan["touched"]) / concurrent[index.account]) < 1:
            scan["quotaShare"] = max(share, _MIN_QUOTA_SHARE)
        try:
            started += _start_scan(index, scan, environment)
        except AWS_ERRORS as error:
            errors.append(f"{scan['stack']} ({format_aws_error(error)})")
    if errors:
        raise PublishError(
            f"{len(errors)} scans are delayed because they could not be started, first of {errors[0]}. "
            "Check that this function's role may invoke the deployment's scanners and use the scan queue."
        )
    response = {"messages": len(messages), "scans": started}
    logger.info("Change events processed", extra={"result": response})
    return response


def _start_scan(index: ResourceIndex, scan: Mapping[str, Any], environment: ChangeEventEnvironment) -> bool:
    """Return whether the scan was started, which it is not if its scanner function was deleted."""
    clients, payload = get_default_clients(), json.dumps(scan)
    if "fleet" in scan:
        # A message group is processed one message at a time, and some quotas span an account's regions.
        clients.retrying_client("sqs").send_message(
            QueueUrl=_get_queue_url(environment.scan_queue),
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
