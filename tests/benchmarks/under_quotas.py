"""Run a command under simulated API quotas and print the usage of each quota.

    python -m tests.benchmarks.under_quotas driftwarden drift --all

AWS_ENDPOINT_URL names an emulator. A proxy in front of it throttles as AWS does.
"""

import os
import subprocess
import sys
import time
from urllib.parse import urlsplit

from tests.support.faults.proxy import FaultProxy
from tests.support.faults.quotas import AccountThrottler


def main(command: list[str]) -> int:
    """Print the quota table to stderr and return the command's exit status."""
    port = urlsplit(os.environ["AWS_ENDPOINT_URL"]).port
    account = AccountThrottler()
    with FaultProxy(port or 80).running() as proxy:
        proxy.set_plan(account)
        started = time.monotonic()
        result = subprocess.run(command, env={**os.environ, "AWS_ENDPOINT_URL": proxy.endpoint}, check=False)
        seconds = time.monotonic() - started
    lines = [
        f"{account.requests.total():,} requests in {seconds:.1f} s, {account.throttled.total():,} throttled; "
        f"the quotas alone take {account.min_seconds:.1f} s",
        "| quota | requests | per second | burst |",
        "| --- | --- | --- | --- |",
    ]
    groups = sorted(account.groups, key=lambda group: -group[2] / group[1].rate)
    lines += [f"| {name} | {number} | {quota.rate:g} | {quota.burst:g} |" for name, quota, number in groups]
    sys.stderr.write("\n".join(lines) + "\n")
    return result.returncode


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
