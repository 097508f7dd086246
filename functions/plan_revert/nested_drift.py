"""Find the nested stacks that have drift. A plan covers one stack, so its messages name them."""

from functools import partial
from typing import Final

from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.errors import DriftwardenError
from driftwarden.core.stacks import StackId, StackRef
from driftwarden.gate.stack_settings import RevertibleStack
from driftwarden.scan.stack import StackScanDetails
from runtime.function import logger
from runtime.nested_stacks import list_descendants
from runtime.revert_settings import RevertEnvironment

_CONCURRENT_SCANS: Final = 8


def list_drifted_nested_stacks(
    environment: RevertEnvironment, root: RevertibleStack, root_scan: StackScanDetails
) -> list[str]:
    """Return the names of the stacks nested in `root` that have drift or could not be compared."""
    refs = list_descendants(root.open_store(), root.ref)
    stacks = []
    for ref in refs:  # In turn, because this can call Organizations, whose quota is low.
        try:
            stack_id = StackId.from_ref(ref, root_scan.scanner.access.clients.account_id)
            stacks.append(environment.get_revertible_stack(stack_id))
        except DriftwardenError as error:
            _log_failure(ref, error)

    answers = map_concurrently(partial(_is_clean, root, root_scan), stacks, _CONCURRENT_SCANS)
    clean = {stack.ref for stack, is_clean in zip(stacks, answers, strict=True) if is_clean}
    return [ref.name for ref in refs if ref not in clean]


def _is_clean(root: RevertibleStack, root_scan: StackScanDetails, stack: RevertibleStack) -> bool:
    try:
        plan = stack.create_unconfirmed_plan(root.scan_nested(stack, root_scan))
    except DriftwardenError as error:
        _log_failure(stack.ref, error)
        return False
    return not (plan.resources or plan.removals or plan.refused)


def _log_failure(ref: StackRef, error: DriftwardenError) -> None:
    logger.warning("Failed to scan nested stack %s (%s)", ref.name, type(error).__name__)
