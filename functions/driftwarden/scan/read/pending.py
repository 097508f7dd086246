"""Reads what AWS is still applying to a resource: its pending values, and its status."""

from __future__ import annotations

import logging
from typing import Any

from driftwarden.core.errors import ReadError
from driftwarden.core.model import ABSENT, Properties
from driftwarden.resources.registry import get_declaration
from driftwarden.resources.spec.deletion import list_status_paths
from driftwarden.resources.spec.pending import is_changing_status
from driftwarden.resources.spec.responses import NotAddressableError, ResourceDeletedError, get_path
from driftwarden.resources.spec.types import ResourceType
from driftwarden.scan.read.context import ReadContext
from driftwarden.scan.read.engine import refresh_main_response

log = logging.getLogger(__name__)


def read_pending_changes(context: ReadContext, live: Properties) -> None:
    """Set `pending_values` and `is_changing` in the context of a finished read."""
    resource_type = context.record.resource_type
    declaration = get_declaration(resource_type)
    reader = context.spec
    result = context.get("main")
    context.pending_values = {}
    if declaration and declaration.pending:
        if reader is not declaration:
            reader = declaration.pending_reader
            result = _send_call(reader, context)
        context.pending_values = declaration.pending.extract(result)

    statuses = [get_path(live, path) for path in list_status_paths(resource_type)]
    if reader.calls and reader.calls[0].status_path:
        statuses.append(get_path(result, reader.calls[0].status_path))
    context.is_changing = any(map(is_changing_status, statuses))


def _send_call(reader: ResourceType, context: ReadContext) -> Any:
    """Ask the service itself, because Cloud Control returns no pending values.

    Returns:
        The call's result, or ABSENT if it failed. The live values are then compared as they are.
    """
    service_read = ReadContext(reader, context.record, context.access, context.siblings, context.properties)
    try:
        refresh_main_response(service_read)
    except (ReadError, ResourceDeletedError, NotAddressableError) as error:
        log.info(
            "The pending values of %s were not read (%s)", context.record.logical_id, type(error).__name__
        )
        return ABSENT
    return service_read.get("main")
