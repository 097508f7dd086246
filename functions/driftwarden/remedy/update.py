"""The context of one resource update. Every write to a live resource goes through it."""

from __future__ import annotations

import copy
import time
from collections.abc import Callable, Mapping
from typing import Any, Final

from botocore import xform_name
from botocore.exceptions import BotoCoreError, ClientError, ParamValidationError

from driftwarden.clients import Clients
from driftwarden.compare.rules import rules_of
from driftwarden.errors import UpdateFailed, UpdateWithheld
from driftwarden.frozen import dataclass
from driftwarden.model import ABSENT, Properties, Record
from driftwarden.read.engine import ask_again
from driftwarden.read.reading import Reading
from driftwarden.refusals import DENIED, code_of, message_of
from driftwarden.remedy.desired import said_of
from driftwarden.resources.actions import action_for
from driftwarden.resources.answers import dig
from driftwarden.resources.convert import tag_map
from driftwarden.resources.spec import AnyWrite, By, Items, ResourceType, Write
from driftwarden.resources.tagging import authored_by_aws
from driftwarden.secrets.placeholders import smuggled, withheld
from driftwarden.wording.paths import dotted

BUSY: Final = frozenset(
    {
        "ConcurrentModification",
        "ConcurrentModificationException",
        "ConcurrentOperationException",
        "ConcurrentUpdateException",
        "ConflictException",
        "InvalidCacheClusterState",
        "InvalidDBClusterStateFault",
        "InvalidDBInstanceState",
        "InvalidDBInstanceStateFault",
        "OperationAborted",
        "PriorRequestNotComplete",
        "RequestLimitExceeded",
        "ResourceConflictException",
        "ResourceInUseException",
        "ScalingActivityInProgress",
        "SlowDown",
        "Throttling",
        "ThrottlingException",
        "TooManyRequestsException",
        "TooManyUpdates",
        "UpdateInProgressException",
    }
)
"""Error codes that guarantee the request had no effect. Other errors are unsafe to retry."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Patience:
    """Delay schedules of a revert, in seconds.

    Attributes:
        retry_delays: Before each retry of a throttled or conflicting request.
        poll_delays: Between reads of a resource that is being updated.
        verify_delays: Before each read after the write. Some services are eventually consistent.
    """

    retries: tuple[float, ...] = (1, 2, 4, 8, 15, 30)
    polls: tuple[float, ...] = (1, 2, 3, 5, *([10.0] * 120))
    settling: tuple[float, ...] = (0, 1, 2, 4, 8)


class Update:
    """The values and API access for updating one resource.

    Attributes:
        desired: All desired properties. Contains plaintext secrets: use it only in requests.
        live: All live properties.
        drifted: Names of the top-level properties to write.
        withheld: Reason, by name, for each property skipped because it contains a mask or reference.
    """

    def __init__(
        self,
        reading: Reading,
        *,
        clients: Clients,
        desired: Properties,
        live: Properties,
        drifted: frozenset[str],
        patience: Patience,
        pause: Callable[[float], None] = time.sleep,
    ) -> None:
        self.reading = reading
        self.record: Record = reading.record
        self.id = reading.id
        self.parts = reading.parts
        self.region = reading.region
        self.live = live
        self.withheld: dict[str, str] = _withheld(desired, live, drifted, reading)
        self.desired = {**desired, **{name: live[name] for name in self.withheld if name in live}}
        for name in self.withheld.keys() - live.keys():
            del self.desired[name]
        self.drifted = drifted - self.withheld.keys()
        self.spec = reading.spec
        self._clients = clients
        self._patience = patience
        self._pause = pause
        self._declared = _operations(self.spec)

    @property
    def account(self) -> str:
        """The caller's AWS account id."""
        return self.reading.account

    def get(self, path: str, default: Any = ABSENT) -> Any:
        """Return the value at a dotted path in the responses of the preceding read, or `default`."""
        return self.reading.get(path, default)

    def wanted(self, path: str) -> Any:
        """Return the desired value at a dotted path, or ABSENT."""
        return dig(self.desired, path)

    def unset(self, path: str) -> bool:
        """Return whether the baseline leaves a dotted path unconfigured."""
        return is_unset(self.wanted(path))

    def differs(self, path: str) -> bool:
        """Return whether the property or nested field at a dotted path drifted."""
        top = path.partition(".")[0]
        return top in self.drifted and (top == path or self.wanted(path) != dig(self.live, path))

    def entries(self, path: str, key: str) -> tuple[list[Any], list[Any]]:
        """Diff a list by `key`. Return (missing or changed desired entries, extra live entries)."""
        desired, live = (_keyed(dig(bag, path), key) for bag in (self.desired, self.live))
        wrong = [entry for name, entry in desired.items() if live.get(name) != entry]
        return wrong, [entry for name, entry in live.items() if name not in desired]

    def tag_changes(self, of: str = "Tags") -> tuple[dict[str, str], list[str]]:
        """Return the tags to set and the keys to remove, excluding tags written by AWS."""
        desired, live = (user_tags(bag.get(of)) for bag in (self.desired, self.live))
        wrong = {key: value for key, value in desired.items() if live.get(key) != value}
        return wrong, sorted(live.keys() - desired.keys())

    def fill(self, template: Any, **more: Any) -> Any:
        """Replace the placeholders in a request template. Keyword arguments define additional ones."""
        reading = self.reading
        if more:
            reading = copy.copy(reading)
            reading.answers = {**self.reading.answers, **more}
        return reading.fill(template)

    def ask(self, operation: str, params: Mapping[str, Any], *, absent: tuple[str, ...] = ()) -> Any:
        """Call a declared read operation. Return its response, or ABSENT on a listed error code."""
        return self.reading.call(operation, params, absent=absent)

    def call(
        self, operation: str, params: Mapping[str, Any], *, done: tuple[str, ...] = (), region: str = ""
    ) -> Any:
        """Call a declared write operation, retrying only on retryable error codes.

        Returns:
            The response, or ABSENT on a listed error code that means the change is already applied.

        Raises:
            UpdateWithheld: The request contains a mask or reference that is not in the live value. Nothing
                was sent.
            UpdateFailed: The request failed.
        """
        service, action = self._declared[operation]
        found = smuggled(params, (self.live, *self.reading.answers.values()))
        if found is not None:
            raise UpdateWithheld(
                f"{service}:{operation} was not sent: {dotted(found.path)} would hold {found.kind} instead "
                "of the value",
                operation=f"{service}:{operation}",
            )
        client = self._clients.writer(service, region or self.region)
        busy = BUSY | frozenset(self.spec.busy)
        pauses = iter(self._patience.retries)
        while True:
            self.reading.access.pace(service, operation, region or self.region)
            try:
                return _taken(getattr(client, xform_name(operation))(**params), f"{service}:{operation}")
            except ClientError as error:
                code = code_of(error)
                if code in done:
                    return ABSENT
                pause = next(pauses, None) if code in busy else None
                if pause is None:
                    raise _refused(error, f"{service}:{operation}", code, action) from error
                self._pause(pause)
            except ParamValidationError as error:
                raise UpdateFailed(
                    f"{service}:{operation} was not sent, because parameter validation failed",
                    operation=f"{service}:{operation}",
                ) from error
            except BotoCoreError as error:
                raise UpdateFailed(
                    f"{service}:{operation} got no response ({type(error).__name__}), so it may or may not "
                    "have taken effect",
                    operation=f"{service}:{operation}",
                ) from error

    def wait(self, ready: Callable[[Update], bool]) -> None:
        """Poll the type's main call until the condition is true, raising UpdateFailed on timeout."""

        def look() -> bool:
            ask_again(self.reading)
            return ready(self)

        self.poll(look)

    def poll(self, look: Callable[[], bool]) -> None:
        """Call a function until it returns true, raising UpdateFailed on timeout."""
        for pause in self._patience.polls:
            if look():
                return
            self._pause(pause)
        raise UpdateFailed(f"{self.id} was still being updated when the wait timed out")


def _withheld(
    desired: Properties, live: Properties, drifted: frozenset[str], reading: Reading
) -> dict[str, str]:
    """Return the reason, by name, for each drifted property that contains a mask or reference."""
    alternates = rules_of(reading.record.resource_type).alternates
    reasons: dict[str, str] = {}
    for name in sorted(drifted & desired.keys()):
        held = live.get(name, live.get(alternates.get(name, ""), ABSENT))
        found = withheld(desired[name], held)
        if found is not None:
            reasons[name] = said_of(name, found)
    return reasons


def is_unset(value: Any) -> bool:
    """Return whether a value is absent, null or empty."""
    return value is ABSENT or value is None or value in ("", [], {})


def user_tags(value: Any) -> dict[str, str]:
    """Convert a tag list or map to a dict, excluding tags written by AWS."""
    pairs: dict[str, str] = tag_map.read([] if value in (None, ABSENT) else value)
    return {key: text for key, text in pairs.items() if not authored_by_aws(key)}


def _keyed(value: Any, key: str) -> dict[Any, Any]:
    entries = value if isinstance(value, list) else []
    return {entry[key]: entry for entry in entries if isinstance(entry, Mapping) and key in entry}


def _operations(spec: ResourceType) -> dict[str, tuple[str, str]]:
    """Map each write operation of a type to (service, IAM action)."""
    found: dict[str, tuple[str, str]] = {}
    for write in spec.writes:
        for one in operations_of(write):
            service = one.service or spec.service
            found[one.operation] = service, one.action or action_for(service, one.operation)
    return found


def operations_of(write: AnyWrite) -> tuple[Write, ...]:
    """Return one `Write` for each API operation that a write declaration may call."""
    if isinstance(write, By):
        return tuple(Write(call) if isinstance(call, str) else call for call in write.calls)
    if isinstance(write, Write):
        return (write,)
    if isinstance(write, Items):
        return tuple(Write(operation) for operation in dict.fromkeys((write.add, write.remove)) if operation)
    actions = write.actions or ("", "")
    return tuple(
        Write(operation, service=write.service, action=action)
        for operation, action in zip((write.untag, write.tag), (actions[1], actions[0]), strict=True)
    )


def _taken(answer: Mapping[str, Any], operation: str) -> Mapping[str, Any]:
    """Return the response, or raise if it reports a partial failure in `FailedEntryCount`."""
    if answer.get("FailedEntryCount"):
        first: Mapping[str, Any] = next(iter(answer.get("FailedEntries", ())), {})
        said = " ".join(text for text in first.values() if isinstance(text, str))
        raise UpdateFailed(f"{operation} rejected some entries: {said}", operation=operation)
    return answer


def _refused(error: ClientError, operation: str, code: str, action: str) -> UpdateFailed:
    message = message_of(error)
    said = f"{operation} failed with {code or 'no error code'}" + (f" ({message})" if message else "")
    hint = f". Grant {action}" if code in DENIED else ""
    return UpdateFailed(f"{said}{hint}", operation=operation, code=code)
