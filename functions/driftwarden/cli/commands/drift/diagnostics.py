"""Runs a scan for `--format diagnostics`.

People paste all that the terminal shows, so stderr must be as safe to post as stdout. Notes, warnings and
error messages name stacks and accounts, and are therefore left out.
"""

from collections.abc import Callable
from pathlib import Path

from driftwarden.aws.failures import collect_failures
from driftwarden.cli.commands.drift.detect import ReportWriter
from driftwarden.cli.invocation import get_invocation
from driftwarden.core.errors import DriftwardenError
from driftwarden.reports.formats.diagnostics import Diagnostics


def write_diagnostics(scan: Callable[[ReportWriter], int], file: Path | None) -> int:
    """Run a scan without any other output, and write its diagnostics, also if it fails.

    Args:
        scan: Passes its reports to its argument, and returns the exit code.
        file: Where to write them. None is stdout.

    Returns:
        The scan's exit code.

    Raises:
        DriftwardenError: The scan failed. The message does not say why.
    """
    invocation = get_invocation()
    invocation.is_quiet = True
    out = invocation.create_output(json=True)
    diagnostics = Diagnostics()
    with collect_failures() as failures:
        try:
            exit_code = scan(diagnostics.add)
        except Exception as error:
            out.write_document([diagnostics.render(failures, error)], file)
            raise DriftwardenError(
                "The scan stopped. To see why, run the command without --format diagnostics."
            ) from error
    out.write_document([diagnostics.render(failures)], file)
    return exit_code
