"""Sends a read to a region that may be down, without the minute that the usual retries would take.

A stack in any region can attach a policy to an IAM role. An alert about a role, and each step of its revert,
therefore list the stacks of every enabled region. One region's outage must not hold them up.
"""

import time
from collections.abc import Callable
from typing import Any, Final

from botocore.exceptions import BotoCoreError, ClientError

from driftwarden.aws.clients import Clients
from driftwarden.aws.error_codes import THROTTLING_CODES, get_error_code
from driftwarden.aws.errors import is_aws_unavailable

_OUTAGE_SECONDS: Final = 300
_outage_ends: Final[dict[tuple[str, str], float]] = {}
"""Until when this process gives an endpoint only short timeouts, as a Unix time, by service and region."""


def read_failing_fast[T](clients: Clients, service: str, region: str, read: Callable[[Any], T]) -> T:
    """Return `read(client)`, and give up after three attempts if the endpoint is down.

    Two attempts have short timeouts. The third has the usual ones, because a slow endpoint looks the same as
    one that never responds. If that fails too, later reads omit it for five minutes, but still make the first
    two, so they notice a recovery. An endpoint that throttles is up, and gets all the usual retries.

    Raises:
        BotoCoreError, ClientError: The error of the last attempt.
    """
    try:
        return _read_three_times(clients, service, region, read)
    except ClientError as error:
        if get_error_code(error) not in THROTTLING_CODES:
            raise
    return read(clients.retrying_client(service, region))


def _read_three_times[T](clients: Clients, service: str, region: str, read: Callable[[Any], T]) -> T:
    try:
        return read(clients.probe_client(service, region))
    except (BotoCoreError, ClientError) as error:
        is_known_outage = time.time() < _outage_ends.get((service, region), 0)
        if is_known_outage or not suggests_outage(error):
            raise

    try:
        return read(clients.single_attempt_client(service, region))
    except (BotoCoreError, ClientError) as error:
        if suggests_outage(error):
            _outage_ends[service, region] = time.time() + _OUTAGE_SECONDS
        raise


def suggests_outage(error: Exception | None) -> bool:
    """Match a server error and any failure of the network, such as a timeout or an unknown host."""
    return is_aws_unavailable(error) and get_error_code(error) not in THROTTLING_CODES
