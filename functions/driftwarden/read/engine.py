"""Run a resource type's declared calls and map the responses to CloudFormation properties.

The first declared call is the main call, which shows whether the resource exists. The others are sub-calls.
For a queue, the main call is `GetQueueAttributes`, and `ListQueueTags` is a sub-call.
"""

from collections.abc import Callable, Collection, Mapping
from functools import partial
from typing import Any, Final

from driftwarden.aws.denials import advise_on_denied_read, find_denied_resource, format_key_advice
from driftwarden.aws.error_codes import UNKNOWN_OPERATION_CODES
from driftwarden.aws.failures import log_failure
from driftwarden.core.deployment_settings import join_advice
from driftwarden.core.errors import ReadError
from driftwarden.core.model import (
    ABSENT,
    UNKNOWN,
    DeletedResource,
    LiveResource,
    Properties,
    PropertyPath,
    ReadFailure,
    ReadResult,
    UnsupportedResource,
)
from driftwarden.core.property_paths import get_value, iter_nodes, iter_strings, replace_value
from driftwarden.read.calls import ALL_LISTS
from driftwarden.read.context import ReadContext
from driftwarden.read.unmodeled import mark_unmodeled_fields
from driftwarden.resources.spec.deletion import is_deleted_status, is_scheduled_status
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import stack_expects
from driftwarden.resources.spec.reads import Call, ErrorField
from driftwarden.resources.spec.responses import (
    EmptyResponseError,
    NotAddressableError,
    ResourceDeletedError,
    get_path,
)
from driftwarden.resources.spec.types import ResourceType

_DECRYPT: Final = "kms:Decrypt"


def read_declared_type(context: ReadContext) -> ReadResult:
    """Read a resource as its type declares, storing the responses in `context`.

    AWS errors are returned as ReadFailure, not raised.
    """
    spec = context.spec
    try:
        if spec.custom_reader:
            properties = dict(spec.custom_reader(context))
        else:
            properties = _read_properties(spec, context)
        return LiveResource(properties, context.policy_copies)
    except ResourceDeletedError as deleted:
        return DeletedResource(deleted.parent, is_scheduled=deleted.is_scheduled)
    except NotAddressableError as missing:
        return UnsupportedResource(str(missing))
    except EmptyResponseError as empty:
        return ReadFailure(reason=str(empty), operation=empty.operation, code=empty.code, empty_response=True)
    except ReadError as error:
        return build_read_failure(error)


def build_read_failure(error: ReadError) -> ReadFailure:
    """Return the result of a read that raised this error."""
    return ReadFailure(
        reason=str(error), operation=error.operation, code=error.code, action=error.action, fault=error.fault
    )


def refresh_main_response(context: ReadContext) -> None:
    """Send the main call again and update the `main` response. Does nothing for custom readers.

    Raises the same errors as `ReadContext.call`.
    """
    if context.spec.calls:
        context.responses["main"] = _run_main_call(context.spec, context)


def _read_properties(spec: ResourceType, context: ReadContext) -> dict[str, Any]:
    if spec.calls:
        main = _run_main_call(spec, context)
        context.responses["main"] = main
        status_path = spec.calls[0].status_path
        if status_path and is_deleted_status(status := get_path(main, status_path)):
            raise ResourceDeletedError(is_scheduled=is_scheduled_status(status))
    _run_sub_calls(spec, context)
    return mark_unmodeled_fields(context, _convert_responses(spec, context))


def _run_sub_calls(spec: ResourceType, context: ReadContext) -> None:
    """Store each sub-call's result. Independent calls run concurrently, and the others in declared order."""
    calls = {call.result_key: call for call in spec.calls[1:]}
    independent = {key: call for key, call in calls.items() if _needs_only_main(call, calls)}
    work = [partial(_run_sub_call, call, context) for call in independent.values()]
    futures = context.access.scheduler.run_concurrently(spec.service, context.region, work)
    futures_by_key = dict(zip(independent, futures, strict=True))

    for key, call in calls.items():
        if key in futures_by_key:
            context.responses[key] = context.catch_denial(futures_by_key[key].result)
        else:
            context.responses[key] = context.catch_denial(partial(_run_sub_call, call, context))


def _convert_responses(spec: ResourceType, context: ReadContext) -> dict[str, Any]:
    """Return the properties that have a value. A value that AWS failed to return is UNKNOWN."""
    properties = {
        name: context.catch_denial(partial(read_property, name, prop, context))
        for name, prop in spec.readable_properties.items()
    }
    context.failures = {(name,): value for name, value in properties.items() if isinstance(value, ReadError)}
    context.failures |= _find_response_errors(spec, context, properties)
    properties |= dict.fromkeys(properties.keys() & context.optional_failures.keys(), UNKNOWN)
    for failed_path in context.failures:
        properties = replace_value(properties, failed_path, UNKNOWN)

    for path, prop in spec.properties.items():
        if prop.if_declared:
            declared = context.get(f"props.{path}") is not ABSENT
            properties = _keep_if_declared(declared, properties, *path.split("."))
    return {name: value for name, value in properties.items() if value is not ABSENT}


def _find_response_errors(
    spec: ResourceType, context: ReadContext, properties: Properties
) -> dict[PropertyPath, ReadError]:
    """Return the error for each value that the main response lacks for a known reason."""
    errors: dict[PropertyPath, ReadError] = {}
    for name, prop in spec.readable_properties.items():
        if error := context.undecrypted.get(spec.get_response_path(name)):
            errors[(name,)] = error
            if prop.alternate in context.properties:  # Its findings have the declared name.
                errors[(prop.alternate,)] = error
    for dotted_path, prop in spec.properties.items():
        field = prop.error_field
        if field is None or not context.get(field.path, None) or (field.when and not field.when(context)):
            continue
        path = tuple(dotted_path.split("."))
        if get_value(properties, path) in (ABSENT, [], {}):
            errors[path] = _describe_response_error(field, context)
    return errors


def _describe_response_error(field: ErrorField, context: ReadContext) -> ReadError:
    """Describe the error without its message, which can quote the value."""
    operation = f"{context.spec.service}:{context.spec.calls[0].operation}"
    code = context.get(f"{field.path}.ErrorCode", "")
    log_failure(operation, code)
    action = ""
    if "AccessDenied" in code:  # Also `KMSAccessDeniedException`.
        action = field.action

    if action == _DECRYPT:
        advice = _advise_on_key(context.get("KMSKeyArn", ""))
    elif action:
        advice = advise_on_denied_read([action], context.get(f"{field.path}.Message", ""))
    else:
        advice = f"For AWS's message, see {field.path} in the response"
    summary = f"{operation} returned {code or 'an error'} in place of the value"
    return ReadError(f"{summary}. {advice}.", operation=operation, code=code, action=action)


def _keep_if_declared(declared: bool, fields: Any, name: str, *inner: str) -> Any:
    """Remove the field at a path unless the template declares it.

    A declared field that AWS omits becomes None. Observed properties omit it too, so its removal would
    otherwise go undetected.
    """
    if not isinstance(fields, Mapping):
        return fields
    if inner:
        if name not in fields:
            return fields
        return {**fields, name: _keep_if_declared(declared, fields[name], *inner)}
    if declared:
        return {name: None, **fields}
    return {key: value for key, value in fields.items() if key != name}


def _needs_only_main(call: Call, names: Collection[str]) -> bool:
    """Return whether a sub-call is independent of all other sub-calls."""
    is_conditional = call.when or call.skip_if or callable(call.result_path)
    return not is_conditional and _references_none(call.params, names)


def _references_none(template: Any, names: Collection[str]) -> bool:
    """Return whether a request has no placeholder for any of the named results."""
    if any(map(callable, iter_nodes(template))):
        return False  # A function may read any result.
    prefixes = ["{" + name for name in names]
    return not any(prefix in text for text in iter_strings(template) for prefix in prefixes)


def read_property(name: str, prop: Prop, context: ReadContext) -> Any:
    """Return a property's value, or ABSENT, from the responses in `context`."""
    if prop.read:
        value = prop.read(context)
    else:
        value = _convert_field(name, prop, context)
    if value is not ABSENT:
        return value
    return prop.empty


def _convert_field(name: str, prop: Prop, context: ReadContext) -> Any:
    raw_value = context.get(context.spec.get_response_path(name))
    if raw_value is ABSENT:
        return ABSENT
    if context.record.cdkd_capture is None and prop.convert_uncaptured:
        return prop.convert_uncaptured(raw_value)
    return prop.convert(raw_value)


def _run_main_call(spec: ResourceType, context: ReadContext) -> Any:
    """Return the part of the main response that describes the resource.

    Raises:
        ResourceDeletedError: AWS says "not found", or lists resources without this one.
        EmptyResponseError: The response merely lacks the part, which does not prove a deletion.
        NotAddressableError: The id or the properties lack something that the request needs.
    """
    call = spec.calls[0]
    params = context.fill(call.params)
    has_valid_id = spec.id_part_count in (0, len(context.id_parts))  # 0 allows any number of parts.
    if params is ABSENT or not has_valid_id:
        raise NotAddressableError(
            f"{context.record.logical_id} lacks a parameter for {spec.service}:{call.operation}"
        )

    response = _send_main_call(call, context, params)
    if callable(call.result_path):
        part = call.result_path(response, context)
        if part is ABSENT:
            raise ResourceDeletedError
        return part

    part = _select_result(call, response)
    if call.match:
        part = _find_match(call, call.match, response, part, context)
    if part is not ABSENT and (part or not call.result_path):
        return part

    if _has_empty_list(response, call.result_path):
        raise ResourceDeletedError
    operation = f"{call.service or spec.service}:{call.operation}"
    raise EmptyResponseError(operation, call.result_path or "anything")


def _send_main_call(call: Call, context: ReadContext, params: Mapping[str, Any]) -> Any:
    """Return the response. If a field cannot be decrypted, leave it out and record why."""
    context.undecrypted = {}
    fallback = call.without_key
    try:
        return _send_call(call, context, params)
    except ReadError as error:
        if fallback is None or error.code not in (fallback.denied_code, fallback.unusable_code):
            raise
        failure = error

    response = _send_call(call, context, {**params, **fallback.params})
    summary = f"{failure.operation} failed with {failure.code}"
    action = ""
    advice = "Check that the KMS key that encrypts the value is enabled"
    if failure.code == fallback.denied_code:
        action = _DECRYPT
        advice = _advise_on_key(find_denied_resource(str(failure)))
    context.undecrypted[f"main.{fallback.field}"] = ReadError(
        f"{summary}. {advice}.", operation=failure.operation, code=failure.code, action=action
    )
    return {name: value for name, value in response.items() if name != fallback.field}


def _advise_on_key(key_arn: str) -> str:
    return join_advice(f"Grant {_DECRYPT} on the KMS key that encrypts the value", format_key_advice(key_arn))


def _select_result(call: Call, response: Any) -> Any:
    """Return the part of a response at the call's result path."""
    if call.paginate:
        return response  # Merging the pages has selected it already.
    return get_path(response, str(call.result_path))


def _find_match(
    call: Call, matches: Callable[[Any, ReadContext], bool], response: Any, part: Any, context: ReadContext
) -> Any:
    """Return the resource's element of the list `part`, or ABSENT if the response is too empty to tell.

    Raises:
        ResourceDeletedError: No element matches, or the list's parent structure has no list.
    """
    if part is ABSENT:
        parent_path = str(call.result_path).rpartition(".")[0]
        if not parent_path or get_path(response, parent_path) is ABSENT:
            return ABSENT
        raise ResourceDeletedError

    for element in part:
        if matches(element, context):
            return element
    raise ResourceDeletedError


def _has_empty_list(response: Any, path: str) -> bool:
    """Return whether a path such as `Vpcs.0` indexes an empty list."""
    segments = path.split(".")
    for position, segment in enumerate(segments):
        list_path = ".".join(segments[:position])
        if segment.isdigit() and get_path(response, list_path) == []:
            return True
    return False


def _run_sub_call(call: Call, context: ReadContext) -> Any:
    """Return a sub-call's result. If an optional call fails, record that and return ABSENT."""
    if call.is_costly and context.omits_costly_reads:
        context.omitted_names.update(call.optional)
        return ABSENT
    try:
        return _fetch_result(call, context)
    except ReadError as error:
        if not call.optional or stack_expects(*call.optional)(context):
            raise
        context.optional_failures.update(dict.fromkeys(call.optional, error))
        return ABSENT


def _fetch_result(call: Call, context: ReadContext) -> Any:
    if call.when and not call.when(context):
        return ABSENT

    if context.prefetch_cache:
        inferred = _infer_result(call, context)
        if inferred is not UNKNOWN:
            context.prefetch_cache.used = True
            return inferred
    params = context.fill(call.params)
    if params is ABSENT:
        return ABSENT
    # If the endpoint does not support the operation, the feature cannot be configured.
    response = _send_call(call, context, params, UNKNOWN_OPERATION_CODES)
    if response is ABSENT:
        return ABSENT
    if callable(call.result_path):
        return call.result_path(response, context)

    part = _select_result(call, response)
    if part is not ABSENT:
        return part
    return call.default


def _infer_result(call: Call, context: ReadContext) -> Any:
    """Infer a sub-call's result from earlier responses, or return UNKNOWN."""
    if call.skip_if and call.skip_if(context):
        return ABSENT
    if not call.cached_path:
        return UNKNOWN
    return context.get(call.cached_path, UNKNOWN)


def _send_call(
    call: Call, context: ReadContext, params: Mapping[str, Any], extra_codes: tuple[str, ...] = ()
) -> Any:
    """Send a call. Return ABSENT for its `not_configured_codes`, and for `extra_codes`."""
    if not call.paginate:
        paginate_path = ""
    elif call.result_path and isinstance(call.result_path, str):
        paginate_path = call.result_path
    else:
        paginate_path = ALL_LISTS

    codes = call.not_configured_codes + extra_codes
    response = context.call(call.operation, params, not_configured_codes=codes, paginate_path=paginate_path)
    if isinstance(response, dict):
        response.pop("ResponseMetadata", None)
    return response
