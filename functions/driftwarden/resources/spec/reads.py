"""Declares the API calls that read a resource. `types.py` explains paths and placeholders."""

from collections.abc import Callable, Mapping
from dataclasses import KW_ONLY, dataclass, field
from typing import Any

from driftwarden.core.answer import Answer
from driftwarden.core.model import ABSENT
from driftwarden.resources.spec.protocols import ResourceRead


@dataclass(frozen=True, slots=True, kw_only=True)
class WithoutKey:
    """How to repeat a main call that failed because it could not decrypt one field.

    Attributes:
        denied_code: The error code if the caller lacks `kms:Decrypt`.
        unusable_code: The error code if nobody can use the key, for example because it is disabled.
        params: Additional request parameters, with which AWS decrypts nothing.
        field: The response field that then has no real value. Its properties are a gap.
    """

    denied_code: str
    unusable_code: str
    params: Mapping[str, Any]
    field: str


@dataclass(frozen=True, slots=True)
class Call:
    """An API operation used to read a resource.

    Attributes:
        operation: API operation name, such as `GetQueueAttributes`.
        params: Request parameters with placeholders. Callables receive the read context.
            A secondary call is skipped if a placeholder has no value.
        result_path: Part of the response to keep: a dotted path, or a function of (response, read context).
            In the main call, indexing an empty list or returning ABSENT means the resource is deleted.
        match: Selects the resource from the main call's result list. No match means it is deleted.
        status_path: Status field in the main result, for resources that AWS still describes after deletion.
        without_key: How the main call reads the rest of a resource whose KMS key it cannot use.
        result_key: Name under which the result is stored. Empty for the main call.
        default: Result of a secondary call whose response has nothing at `result_path`.
        paginate: Follow all pages and join the list at `result_path`, or every list if it is not a path. If
            boto3 has no paginator, give the (request, response) token fields.
        not_configured_codes: Error codes that mean "not configured" and make the result ABSENT.
        detects_deletion: Whether the type's `not_found_codes` can mean deletion. Only the type's first call
            can prove deletion; in other calls these codes are a read failure.
        when: Condition for making the call.
        optional: The properties or watched fields of a call that is sent even if the stack expects none of
            them, to find a setting that was added by hand. If such a request fails, they are a gap. A denial
            or another permanent error does not make the scan incomplete, because a role may predate the call.
        is_costly: Whether `drift --all` and a fleet's partial scans omit this call. Its `optional` names
            must be watched fields.
        skip_if: Whether earlier responses show that nothing is configured.
        cached_path: Path of the same data in an earlier response. Like batch results, this and `skip_if` are
            trusted only while they show no drift.
        service: boto3 service name, if it differs from the type's.
        action: IAM action, if it is not `prefix:operation`.
        dependent_actions: Other IAM actions that the service checks.
    """

    operation: str
    params: Mapping[str, Any] | Callable[[ResourceRead], Any] = field(default_factory=dict)
    _: KW_ONLY
    result_path: str | Callable[[Any, ResourceRead], Any] = ""
    match: Callable[[Any, ResourceRead], bool] | None = None
    status_path: str = ""
    without_key: WithoutKey | None = None
    result_key: str = ""
    default: Any = ABSENT
    paginate: bool | tuple[str, str] = False
    not_configured_codes: tuple[str, ...] = ()
    detects_deletion: bool = True
    when: Callable[[ResourceRead], bool] | None = None
    optional: tuple[str, ...] = ()
    is_costly: bool = False
    skip_if: Callable[[ResourceRead], bool] | None = None
    cached_path: str = ""
    service: str = ""
    action: str = ""
    dependent_actions: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class OwnerCheck:
    """How to tell whether another account has taken the name of a deleted resource.

    Attributes:
        is_own: Answers no only if the name is in use, and not by the stack's account. It can raise ReadError.
        calls: The calls that `is_own` makes. They add no IAM action to the policies of the type.
        applies: Whether the stack's account must be the owner.
    """

    is_own: Callable[[ResourceRead], Answer]
    calls: tuple[Call, ...]
    applies: Callable[[ResourceRead], bool] = lambda _: True


@dataclass(frozen=True, slots=True)
class ErrorField:
    """An error that a successful main call returns in place of a value, such as Lambda's `TagsError`.

    Attributes:
        path: Response path of the structure that has the `ErrorCode`.
        action: The IAM action that the caller lacks if the error is a denial.
        when: Condition under which the response would otherwise have the value.
    """

    path: str
    _: KW_ONLY
    action: str = ""
    when: Callable[[ResourceRead], bool] | None = None
