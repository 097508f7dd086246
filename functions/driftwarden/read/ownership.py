"""Keeps a read from taking another account's resource for the stack's own.

For example, someone deletes a bucket, and another account creates a bucket of that name. The stack's bucket
is still deleted, whatever the new bucket's configuration is.
"""

from collections.abc import Callable
from dataclasses import replace

from driftwarden.core.answer import Answer
from driftwarden.core.errors import ReadError
from driftwarden.core.model import DeletedResource, ReadFailure, ReadResult
from driftwarden.read.context import ReadContext
from driftwarden.read.engine import build_read_failure
from driftwarden.resources.registry import get_declaration
from driftwarden.resources.spec.reads import OwnerCheck
from driftwarden.resources.spec.types import ResourceType


def read_if_own(context: ReadContext, read: Callable[[ReadContext], ReadResult]) -> ReadResult:
    """Return the result of `read`, unless the type's `owner_check` shows that the resource is not ours.

    The type's own reader names the expected owner in its requests, so the check runs only after a denial.
    Cloud Control has no such parameter, so it is asked only after the check has confirmed the owner.
    """
    declaration = get_declaration(context.record.resource_type)
    check = declaration.owner_check if declaration else None
    if not (declaration and check and context.access.expects_owner and check.applies(context)):
        return read(context)

    denial = ReadFailure(reason="Driftwarden was denied access when it checked who owns the resource.")
    uses_own_reader = context.spec is declaration
    if uses_own_reader:
        result = read(context)
        if not (isinstance(result, ReadFailure) and result.action):
            return result
        denial = result

    try:
        is_own = _run_check(check, declaration.service, context)
    except ReadError as error:
        return build_read_failure(error)
    if is_own.is_no:
        return DeletedResource(is_name_taken=True)
    if is_own.is_unknown:
        return replace(denial, reason=f"{denial.reason} {is_own.reason}")
    if uses_own_reader:
        return denial
    return read(context)


def _run_check(check: OwnerCheck, service: str, context: ReadContext) -> Answer:
    spec = ResourceType(name=context.record.resource_type, service=service, extra_read_calls=check.calls)
    return check.is_own(ReadContext(spec, context.record, context.access, context.siblings))
