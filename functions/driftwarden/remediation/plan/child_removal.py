"""Plan the deletion of a policy or child resource that someone added outside any stack.

For example, someone subscribes an email address to an SNS topic. No update of the topic's properties removes
the subscription, so it needs an `Unsubscribe` request of its own.

The scan reports such a child as an `Addition`. Its `collection.removal` is either the requests to send, or a
text that says why such children are never removed.
"""

from dataclasses import replace
from functools import partial

from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT
from driftwarden.core.severity import SeverityLevel
from driftwarden.read.children import ChildReadContext
from driftwarden.remediation.model.items import RemovalMethod
from driftwarden.remediation.write.dry_run import DryRunner
from driftwarden.remediation.write.sender import DryRunSender
from driftwarden.remediation.write.update import UpdateContext
from driftwarden.resources.spec.children import Child, Removal
from driftwarden.resources.spec.siblings import mapping_or_empty
from driftwarden.resources.spec.warnings import UpdateWarning
from driftwarden.resources.writability import find_missing_removal
from driftwarden.scan.resource.additions import Addition


def plan_child_removal(addition: Addition, read: ChildReadContext, runner: DryRunner) -> RemovalMethod:
    """Return the API operations that would delete an added child resource, or why it cannot be deleted.

    The requests are only tried in a dry run.
    """
    removal = addition.collection.removal
    reason = find_missing_removal(addition.collection, addition.child)
    if reason or isinstance(removal, str):
        return RemovalMethod(cannot=reason)
    if addition.child is None:
        return RemovalMethod(
            cannot="the added resource's definition could not be read, so Driftwarden cannot tell whether "
            "removing it is safe. Check what uses it before you remove it manually"
        )

    # The request templates take their parameters from `child`.
    update = UpdateContext(read.refresh(), sender=DryRunSender(), desired={}, live={}, drifted=frozenset())
    removal, child = choose_request(removal, addition.child, addition.difference)
    update.read_context.responses["child"] = child
    run = runner.run_writer(update, partial(send_removal, removal))
    if run.blocker:
        return run.blocker.to_removal()

    how = " and ".join(run.operations)
    if removal.has_dependents:
        how += ", if nothing is attached to it by then"
    if removal.allows_bulk_revert:
        return RemovalMethod(how=how, warnings=run.warnings, effects=(removal.warning,))
    warning = UpdateWarning(removal.warning, level=SeverityLevel.HIGH)
    return RemovalMethod(how=how, warnings=(warning, *run.warnings))


def choose_request(removal: Removal, child: Child, target: Difference) -> tuple[Removal, Child]:
    """Return the requests for an added child, and the `child` of their templates.

    A policy with accepted or spared statements is not deleted, but written with only those statements.
    """
    if not (target.keeps_statements and removal.rewrite):
        return removal, child
    kept = "spared" if target.spared else "accepted"
    rewrite = replace(removal, write=removal.rewrite, warning=f"only the {kept} statements stay")
    return rewrite, mapping_or_empty(target.expected)


def send_removal(removal: Removal, update: UpdateContext) -> None:
    """Send the requests that remove one child."""
    for write in removal.writes:
        request = update.fill(write.params)
        if request is not ABSENT:
            update.call(write.operation, request, already_applied_codes=write.already_applied_codes)
