"""The state of one resource read, and rate-limited access to AWS."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import field
from typing import Any, Final

from botocore import xform_name
from botocore.exceptions import BotoCoreError, ClientError, ParamValidationError
from botocore.paginate import Paginator

from driftwarden.clients import Clients
from driftwarden.errors import ReadError
from driftwarden.frozen import dataclass
from driftwarden.model import ABSENT, Properties, Record
from driftwarden.read.hearsay import Hearsay
from driftwarden.read.limits import Limits
from driftwarden.read.pool import Crew
from driftwarden.refusals import DENIED, NOT_OFFERED, THROTTLED, code_of, message_of
from driftwarden.regex import regex
from driftwarden.resources.actions import action_for
from driftwarden.resources.answers import NotFoundBeside, PhysicalId, ResourceGone, dig
from driftwarden.resources.partition import partition_of
from driftwarden.resources.spec import Call, ResourceType
from driftwarden.trust import DamagedAnswer

_PLACEHOLDER = regex(r"\{([^{}]+)\}")


_PATIENCE: Final = 6
"""Retries at a reduced rate after botocore gives up on a throttled call."""

EVERY_LIST: Final = "*"
"""Value of `pages_of` that merges every top-level list across pages."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Access:
    """Sends rate-limited read requests for one stack.

    `unsupported_operations` caches each (service, operation, region) that the endpoint rejected as unknown.
    """

    region: str
    clients: Clients
    limits: Limits
    crew: Crew = field(default_factory=Crew)
    unknown: set[tuple[str, str, str]] = field(default_factory=set)

    def pace(self, service: str, operation: str, region: str) -> None:
        """Block until the quota allows another request."""
        throttled = self.clients.throttled(service, operation, region)
        self.limits.wait(service, operation, region, throttled, rest=self.crew.rest)

    def answer(self, service: str, operation: str, params: Mapping[str, Any], region: str) -> Any:
        """Send one request and return the parsed response. botocore errors propagate."""
        self.pace(service, operation, region)
        return getattr(self.clients.reader(service, region), xform_name(operation))(**params)

    def pages(
        self,
        service: str,
        operation: str,
        params: Mapping[str, Any],
        region: str,
        tokens: tuple[str, str] | None = None,
    ) -> Iterator[Mapping[str, Any]]:
        """Yield response pages lazily. botocore errors propagate.

        `tokens` names the request and response token fields of an operation that has no botocore paginator.
        """
        if tokens:
            paginator = _paginator(self.clients.reader(service, region), operation, *tokens)
        else:
            paginator = self.clients.paginator(service, xform_name(operation), region)
        self.pace(service, operation, region)
        for number, page in enumerate(paginator.paginate(**params)):
            if number:
                # Whether another page exists is only known after fetching it, so charge the quota afterwards.
                self.pace(service, operation, region)
            yield page


class Reading:
    """The state of one resource read.

    Attributes:
        responses: The main call's result under `main`, and each sub-call's under its `result_key`.
        called_operations: Every operation called so far, as `service:Operation`.
        prefetch_cache: Responses from batch calls, if any.
    """

    def __init__(
        self,
        spec: ResourceType,
        record: Record,
        access: Access,
        siblings: Mapping[str, Record],
        sent: Properties | None = None,
    ) -> None:
        self.spec = spec
        self.record = record
        self.siblings = siblings
        self.region = access.region
        self.id = record.physical_id
        self.parts = record.physical_id.split("|")
        self.properties = record.properties if sent is None else sent
        self.answers: dict[str, Any] = {}
        self.asked: list[str] = []
        self.hearsay: Hearsay | None = None
        self.access = access
        self._main = next((c.operation for c in (*spec.calls, *spec.more)), "")
        self._allowed = {c.operation: c for c in (*spec.calls, *spec.more, *spec.asks)}

    @property
    def account(self) -> str:
        """The caller's account id."""
        return self.access.clients.account_id

    def get(self, path: str, default: Any = ABSENT) -> Any:
        """Return the value at a dotted path, or `default`.

        A path starts with `id`, `props`, `region`, `partition`, `account` or a result key. Any other path is
        relative to the main response.
        """
        head, _, rest = path.partition(".")
        value = self._root(head)
        if value is ABSENT and head not in self.answers:
            value, rest = self.answers.get("main", ABSENT), path
        found = dig(value, rest)
        return default if found is ABSENT else found

    def _root(self, head: str) -> Any:
        if head == "id":
            return PhysicalId(self.id, self.parts)
        if head == "props":
            return self.properties
        if head == "region":
            return self.region
        if head == "partition":
            return partition_of(self.region)
        if head == "account":
            return self.account
        return self.answers.get(head, ABSENT)

    def fill(self, template: Any) -> Any:
        """Expand `{path}` placeholders and callables in a request; return ABSENT if any has no value."""
        if callable(template):
            return template(self)
        if isinstance(template, Mapping):
            return _all_or_absent({k: self.fill(v) for k, v in template.items()})
        if isinstance(template, list | tuple):
            return _all_or_absent([self.fill(v) for v in template])
        return self._fill_text(template) if isinstance(template, str) else template

    def _fill_text(self, template: str) -> Any:
        whole = _PLACEHOLDER.fullmatch(template)
        if whole:
            return _plain_id(self.get(whole.group(1)))
        values = [_plain_id(self.get(m.group(1))) for m in _PLACEHOLDER.finditer(template)]
        if ABSENT in values:
            return ABSENT
        return _PLACEHOLDER.sub(lambda _: str(values.pop(0)), template)

    def call(
        self,
        operation: str,
        params: Mapping[str, Any],
        *,
        absent: tuple[str, ...] = (),
        pages_of: str = "",
        region: str = "",
    ) -> Any:
        """Call an operation that the resource type declares.

        A not-found error from the main call ends the read and marks the resource as deleted.

        Args:
            operation: API name, such as `GetQueueAttributes`.
            params: Request parameters.
            absent: Error codes that mean "not configured".
            pages_of: Path of the list to merge across all pages, or ALL_LISTS.
            region: Overrides the stack's region.

        Returns:
            The parsed response, the merged list (a dict of lists for ALL_LISTS), or ABSENT for a code in
            `absent`.

        Raises:
            ReadError: The call failed for any other reason.
        """
        if self.hearsay is None:
            return self._call(operation, params, absent, pages_of, region)
        told = None if region else self.hearsay.said(operation, params)
        if told is not None:
            return _joined(iter([told]), pages_of) if pages_of else told
        request = (operation, params, region)
        known = self.hearsay.heard(request)
        if known:
            return known[0]
        answer = self._call(operation, params, absent, pages_of, region)
        self.hearsay.hear(request, answer)
        return answer

    def _call(
        self,
        operation: str,
        params: Mapping[str, Any],
        absent: tuple[str, ...],
        pages_of: str,
        region: str,
    ) -> Any:
        declared = self._allowed[operation]
        service = declared.service or self.spec.service
        at = region or self.region
        if absent and (service, operation, at) in self.access.unknown:
            return ABSENT
        self.asked.append(f"{service}:{operation}")
        for patience in range(_PATIENCE, -1, -1):
            try:
                return self._ask(service, declared, params, pages_of, at)
            except ClientError as error:
                code = code_of(error)
                if _says(error, code, absent):
                    if _says(error, code, NOT_OFFERED):
                        self.access.unknown.add((service, operation, at))
                    return ABSENT
                if declared.gone and _says(error, code, self.spec.gone):
                    if operation != self._main:
                        raise NotFoundBeside(f"{service}:{operation}", code) from error
                    raise ResourceGone from error
                if code not in THROTTLED or not patience:
                    raise _client_error(error, service, declared, code) from error
            except BotoCoreError as error:
                raise _no_answer(error, f"{service}:{operation}", self.record) from error
        raise AssertionError("unreachable: the last attempt returns or raises")

    def _ask(
        self, service: str, declared: Call, params: Mapping[str, Any], pages_of: str, region: str
    ) -> Any:
        if not pages_of:
            return self.access.answer(service, declared.operation, params, region)
        tokens = declared.pages if isinstance(declared.pages, tuple) else None
        joined = _joined(self.access.pages(service, declared.operation, params, region, tokens), pages_of)
        return declared.lacking if joined is ABSENT else joined


def _paginator(client: Any, operation: str, request_token: str, answer_token: str) -> Paginator:
    model = client.meta.service_model.operation_model(operation)
    config = {"input_token": request_token, "output_token": answer_token, "result_key": answer_token}
    return Paginator(getattr(client, xform_name(operation)), config, model)


def _joined(pages: Iterator[Mapping[str, Any]], member: str) -> Any:
    if member != EVERY_LIST:
        found = [part for page in pages if (part := dig(page, member)) is not ABSENT]
        return [item for part in found for item in part] if found else ABSENT
    lists: dict[str, list[Any]] = {}
    for page in pages:
        for name, value in page.items():
            if isinstance(value, list):
                lists.setdefault(name, []).extend(value)
    return lists


def _plain_id(value: Any) -> Any:
    return str(value) if isinstance(value, PhysicalId) else value


def _all_or_absent(filled: Any) -> Any:
    values = filled.values() if isinstance(filled, dict) else filled
    return ABSENT if any(v is ABSENT for v in values) else filled


def _says(error: ClientError, code: str, codes: tuple[str, ...]) -> bool:
    message = f"{code}: {message_of(error)}"
    return any(code == one or (": " in one and message.startswith(one)) for one in codes)


def _no_answer(error: BotoCoreError, operation: str, record: Record) -> ReadError:
    if isinstance(error, ParamValidationError):
        what = (
            "was not sent because the state has an invalid physical id, type or name for "
            f"{record.logical_id}. Deploy the stack again"
        )
    elif isinstance(error, DamagedAnswer):
        what = f"returned a malformed response ({error.what}). Check the endpoint and the proxy"
    else:
        what = (
            f"got no response ({type(error).__name__}: {error}). Run the scan again; if this persists, "
            "check the network and the endpoint"
        )
    return ReadError(f"{operation} {what}.", operation=operation, code=type(error).__name__)


def _client_error(error: ClientError, service: str, declared: Call, code: str) -> ReadError:
    operation = f"{service}:{declared.operation}"
    message = message_of(error)
    said = f"{operation} failed with {code or 'no error code'}" + (f" ({message})" if message else "")
    if code not in DENIED:
        return ReadError(f"{said}. Run the scan again.", operation=operation, code=code)
    action = declared.action or action_for(service, declared.operation)
    return ReadError(f"{said}. Grant {action}.", operation=operation, code=code, action=action)
