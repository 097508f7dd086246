"""Run all writes of one resource's update in a safe order, and collect their failures.

One revert can need several API calls, and AWS has no transaction across them. For example, Alice deletes a
role's inline policy and attaches a managed policy in its place. The update first restores the inline policy,
and detaches the managed policy only if that succeeded.

A resource type declares four kinds of write: a `Write` calls one operation, a `ListWrite` adds and removes
elements, a `TagWrite` sets and removes tags, and a `CustomWrite` runs a function.
"""

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from functools import partial
from itertools import groupby

from driftwarden.core.advice import join_reasons
from driftwarden.core.errors import UpdateFailed, UpdateInProgress
from driftwarden.properties.canonical.policy import is_policy
from driftwarden.remediation.write import list_updates
from driftwarden.remediation.write.declarations import get_removed_paths, get_written_properties
from driftwarden.remediation.write.operations import (
    record_withheld,
    run_check,
    send_request,
    send_tags,
    send_write,
)
from driftwarden.remediation.write.update import UpdateContext, is_unset
from driftwarden.resources.cloud_control import SERVICE as CLOUD_CONTROL
from driftwarden.resources.registry import get_declaration
from driftwarden.resources.spec.converters import json_document
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.writes import AnyWrite, CustomWrite, ListWrite, TagWrite, Write


@dataclass(frozen=True, slots=True)
class _DeferredRemoval:
    """The second half of a write: `send` removes the extra elements from its list."""

    write: AnyWrite
    send: Callable[[], None]


def apply_update(update: UpdateContext) -> None:
    """Send the writes that the resource type declares, in their order, or recreate a deleted resource.

    A write with a mask or an unresolved reference in place of a real value is skipped, and recorded in
    `update.withheld`.

    Raises:
        UpdateFailed: A write failed. Earlier writes are not rolled back, and later ones are skipped unless
            they are in `update.safe_after_failure`.
        UpdateInProgress: Everything was sent, but AWS has not finished.
    """
    declaration = get_declaration(update.spec.name)
    is_deleted = not update.live
    if declaration and declaration.recreation and is_deleted:
        _recreate(declaration.recreation.writes, update.switch_declaration(declaration))
        return

    if declaration is not None and update.spec.service == CLOUD_CONTROL:
        _run_service_checks(update.switch_declaration(declaration))
        # Some properties are written through the service's own API instead.
        if names := update.drifted.intersection(declaration.update_handler.service_properties):
            # The patch is first, because it sends the live value of these properties.
            patch = update.limit_to(update.drifted - names)
            _run_writes(patch)
            _run_final_writes(patch.switch_declaration(declaration).limit_to(names))
            return

    _run_final_writes(update)


def _run_final_writes(update: UpdateContext) -> None:
    _run_writes(update)
    if update.has_timed_out:
        raise UpdateInProgress("the resource was still being updated when the wait timed out")


def _recreate(writes: Iterable[Write | CustomWrite], update: UpdateContext) -> None:
    """Recreate a deleted attachment, such as a bucket policy, with all its desired properties."""
    fields = {}
    for name, value in update.desired.items():
        if is_unset(value):
            continue
        request_path = update.spec.properties.get(name, Prop()).request_path or name
        if is_policy(value):
            fields[request_path] = json_document.write(value)
        else:
            fields[request_path] = value

    for write in writes:
        if isinstance(write, CustomWrite):
            write.run(update)
        elif write.when is None or write.when(update):
            send_request(write, update, update.fill(write.params), fields)


def _run_writes(update: UpdateContext) -> None:
    """Send the writes in order, except that adjacent lists send all their additions before any removal.

    For example, a role gets its inline policy back before it loses the managed policy that replaced it.
    """
    sender = _WriteSender(update)
    for _, adjacent_writes in groupby(update.spec.writes, _defers_removals):
        sender.send_group(adjacent_writes)

    if len(sender.errors) == 1:
        raise sender.errors[0]
    if sender.errors:
        raise UpdateFailed(join_reasons(map(str, sender.errors)))


class _WriteSender:
    """Sends the writes of one update, and collects their failures in `errors`."""

    def __init__(self, update: UpdateContext) -> None:
        self.errors: list[UpdateFailed] = []
        self._update = update
        self._deferred: list[_DeferredRemoval] = []

    def send_group(self, writes: Iterable[AnyWrite]) -> None:
        """Start each write, and then send the removals that they deferred."""
        for write in writes:
            self._attempt(write, partial(self._start, write))
        for removal in self._deferred:
            self._attempt(removal.write, removal.send)
        self._deferred.clear()

    def _attempt(self, write: AnyWrite, send: Callable[[], None]) -> None:
        """Call `send`, and add its failure to `errors` instead of raising it.

        After an earlier failure, `send` is skipped unless `_is_safe_after_failure` allows the write. A
        request that is not sent because it has a mask or an unresolved reference does not count as a failure.
        """
        if self.errors and not _is_safe_after_failure(write, self._update):
            return
        try:
            with record_withheld(self._update, *_list_paths(self._update, write)):
                send()
        except UpdateFailed as error:
            self.errors.append(error)

    def _start(self, write: AnyWrite) -> None:
        """Send a write's requests, except those that remove list elements, which `send_group` sends later."""
        if isinstance(write, CustomWrite):
            self._start_custom(write)
        elif isinstance(write, TagWrite):
            send_tags(write, self._update)
        elif isinstance(write, ListWrite):
            self._start_list(write)
        elif write.when is None or write.when(self._update):
            send_write(write, self._update)

    def _start_custom(self, write: CustomWrite) -> None:
        update = self._update
        if any(map(update.differs, _list_paths(update, write))):
            run_check(write, update)
            write.run(update)
            if write.remove:
                self._deferred.append(_DeferredRemoval(write, partial(write.remove, update)))

    def _start_list(self, write: ListWrite) -> None:
        update = self._update
        for path, prop in get_written_properties(update.spec, write).items():
            if update.differs(path):
                run_check(write, update)
                for remove in list_updates.add_elements(write, update, path, prop):
                    self._deferred.append(_DeferredRemoval(write, remove))


def _is_safe_after_failure(write: AnyWrite, update: UpdateContext) -> bool:
    """Return whether a write may still be sent after another write of the same update has failed.

    Only a list write or a custom write may, and only if all properties that it changes are in
    `update.safe_after_failure`.
    """
    paths = filter(update.differs, _list_paths(update, write))
    return isinstance(write, ListWrite | CustomWrite) and all(
        path in update.safe_after_failure for path in paths
    )


def _defers_removals(write: AnyWrite) -> bool:
    return isinstance(write, ListWrite) or (isinstance(write, CustomWrite) and write.remove is not None)


def _run_service_checks(update: UpdateContext) -> None:
    """Run the safety checks of the service's own writes before an update through Cloud Control.

    The Cloud Control handler sends the same requests on the caller's behalf, so the same risks apply.
    """
    for write in update.spec.writes:
        paths = _list_paths(update, write)
        if isinstance(write, Write) and write.sent_by_handler:
            paths = update.drifted  # The handler sends it with every update.
        if any(map(update.differs, paths)):
            run_check(write, update)


def _list_paths(update: UpdateContext, write: AnyWrite) -> Iterable[str]:
    if isinstance(write, CustomWrite) and write.writes_all_properties:
        return update.drifted
    return (*get_written_properties(update.spec, write), *get_removed_paths(update.spec, write))
