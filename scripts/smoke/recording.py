"""Records what AWS answers during a scan. `tests/unit/scripts/smoke` replays such recordings."""

import base64
import json
from collections.abc import Collection
from dataclasses import replace
from datetime import datetime
from functools import partial
from typing import Any

from driftwarden.aws.clients import Clients
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import NO_OTHER_STACKS
from driftwarden.core.selector import ResourceSelector
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.read.quotas import RateLimiter
from driftwarden.scan.resource.jobs import select_resources
from driftwarden.scan.scanner_factory import create_resource_scanner
from driftwarden.scan.settings import ScanSettings
from driftwarden.scan.sources import open_source
from driftwarden.secrets.resolve.resolvers import LiveResolver


class _RecordingClients(Clients):
    """Keeps each call of the retrying clients, with which all reads are made."""

    def __init__(self, caller: Clients) -> None:
        super().__init__(region=caller.region)
        # A new session would ask for another MFA code.
        self._cached_session = caller._session
        self._lock = caller._lock
        self.calls: list[dict[str, Any]] = []

    def retrying_client(self, service: Any, region: str | None = None) -> Any:
        client = super().retrying_client(service, region)
        record = partial(self._record_response, service)
        client.meta.events.register("provide-client-params", _keep_request, unique_id="smoke-request")
        client.meta.events.register("after-call", record, unique_id="smoke-response")
        return client

    def _record_response(self, service: str, parsed: Any, model: Any, context: Any, **_: Any) -> None:
        response = {key: value for key, value in parsed.items() if key != "ResponseMetadata"}
        call = {"operation": f"{service}:{model.name}", "request": context["smoke_request"]}
        self.calls.append(call | {"response": encode(response)})


def _keep_request(params: Any, context: dict[str, Any], **_: Any) -> None:
    context["smoke_request"] = encode(params)


def record_scan(caller: Clients, stack: str) -> dict[str, Any]:
    """Scan a stack with the caller's credentials. Return its `results` and the `calls`, not yet redacted."""
    clients = _RecordingClients(caller)
    results = scan_stack(clients, stack)
    # Keep only the last response to a repeated request.
    by_request = {json.dumps([call["operation"], call["request"]]): call for call in clients.calls}
    calls = list(by_request.values())
    return {"stack": stack, "region": caller.region, "results": results, "calls": calls}


def scan_stack(clients: Clients, stack: str, only: Collection[str] = ()) -> dict[str, Any]:
    """Return the paths that differ in each resource, or in those in `only`. Unread resources have None.

    Unlike a deployed scan, this one reads no other stack, sends no batch request and downloads no code.
    Those responses would describe the rest of the account, or be large.
    """
    source = open_source(SourceKind.CLOUDFORMATION, clients)
    state = source.load(StackRef(stack, clients.region, SourceKind.CLOUDFORMATION))
    state = replace(state, other_stacks=NO_OTHER_STACKS)
    settings = ScanSettings(strict=True, undeclared="drift")
    scanner = create_resource_scanner(state, clients, LiveResolver(clients), RateLimiter(), settings)

    results: dict[str, Any] = {}
    for record in select_resources(state, ResourceSelector(paths=dict.fromkeys(only, ()))):
        result = scanner.scan_resource(record)
        paths = sorted(format_path(result.mask_path(d)) for d in result.differences if not d.suppression)
        is_read = result.live is not None or result.differences
        if is_read:
            results[record.logical_id] = paths
        else:
            results[record.logical_id] = None
    return results


def encode(value: Any) -> Any:
    """Return a JSON copy of a request or a response. `decode_object` restores its timestamps and bytes."""

    def encode_other(item: datetime | bytes) -> dict[str, str]:
        if isinstance(item, datetime):
            return {"$timestamp": item.isoformat()}
        return {"$bytes": base64.b64encode(item).decode()}

    return json.loads(json.dumps(value, default=encode_other))


def decode_object(fields: dict[str, Any]) -> Any:
    """The `object_hook` that undoes `encode`."""
    if "$timestamp" in fields:
        return datetime.fromisoformat(fields["$timestamp"])
    if "$bytes" not in fields:
        return fields
    return base64.b64decode(fields["$bytes"])
