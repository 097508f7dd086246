"""`make demo-ui`: open `driftwarden ui` on a local AWS emulator. The arguments are those of that command."""

import os
import signal
import sys
from collections.abc import Sequence
from contextlib import suppress

from driftwarden.cli.main import main as run_driftwarden
from driftwarden.core.errors import DriftwardenError
from scripts.demo.ui.account import DemoAccount
from scripts.demo.walkthrough import ProgressPrinter
from scripts.emulator.server import Emulator


def main(arguments: Sequence[str]) -> None:
    """Serve the UI until interrupted, and then stop the emulator."""
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    progress = ProgressPrinter()
    # With IAM enforced, the emulator would reject the requests that are signed under the moved clock.
    with suppress(KeyboardInterrupt), Emulator(enforce_iam=False) as emulator:
        try:
            DemoAccount(emulator).create(progress)
        except DriftwardenError as error:
            sys.exit(f"\nThe demo failed. {error}")

        progress.print_step("Run `driftwarden ui`")
        progress.print_detail("Every button works, and changes only the emulator.")
        progress.print_detail("Links to the AWS console, such as Report and Audit record, need real AWS.")
        progress.print_detail("Here you can approve your own request. On AWS, that needs a second person.")
        progress.print_text("")
        # Never restored, so that a request that is still running at the end cannot reach AWS.
        environment = emulator.environment
        os.environ.clear()
        os.environ.update(environment)
        run_driftwarden(["ui", *arguments])


if __name__ == "__main__":
    main(sys.argv[1:])
