"""Run a resource type's declared calls and map the responses to CloudFormation properties."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from functools import partial
from typing import Any

from driftwarden.errors import ReadError
from driftwarden.model import ABSENT, UNKNOWN, Gone, Live, ReadResult, Unreadable, Unsupported
from driftwarden.read.reading import EVERY_LIST, Reading
from driftwarden.refusals import NOT_OFFERED
from driftwarden.resources.answers import EmptyAnswer, NotAddressable, ResourceGone, dig
from driftwarden.resources.spec import Call, Prop, ResourceType


def read_with(reading: Reading) -> ReadResult:
    """Read a resource as its type declares, storing the responses in `context`.

    AWS errors are returned as ReadFailure, not raised.
    """
    spec = reading.spec
    try:
        return Live(dict(spec.custom(reading)) if spec.custom else _read(spec, reading))
    except ResourceGone:
        return Gone()
    except NotAddressable as missing:
        return Unsupported(str(missing))
    except EmptyAnswer as empty:
        return Unreadable(reason=str(empty), operation=empty.operation, code=empty.code, empty_answer=True)
    except ReadError as error:
        return Unreadable(reason=str(error), operation=error.operation, code=error.code, action=error.action)


def ask_again(reading: Reading) -> None:
    """Send the main call again and update the `main` response. Does nothing for custom readers.

    Raises the same errors as `ReadContext.call`.
    """
    if reading.spec.calls:
        reading.answers["main"] = _main(reading.spec, reading)


def _read(spec: ResourceType, reading: Reading) -> dict[str, Any]:
    if spec.calls:
        reading.answers["main"] = _main(spec, reading)
    calls = {call.into: call for call in spec.calls[1:]}
    alone = [call for call in calls.values() if _needs_only_main(call, calls)]
    work = [partial(_sub, call, reading) for call in alone]
    asked = reading.access.crew.side_by_side(spec.service, reading.region, work)
    early = dict(zip((call.into for call in alone), asked, strict=True))
    for name, call in calls.items():
        reading.answers[name] = early[name].result() if name in early else _sub(call, reading)
    properties = {name: _value(name, prop, reading) for name, prop in spec.sourced.items()}
    for path, prop in spec.properties.items():
        if prop.if_declared:
            declared = reading.get(f"props.{path}") is not ABSENT
            properties = _if_declared(declared, properties, *path.split("."))
    return {name: value for name, value in properties.items() if value is not ABSENT}


def _if_declared(declared: bool, members: Any, name: str, *inner: str) -> Any:
    """Remove the field at a path unless the template declares it.

    A declared field that AWS omits becomes None. Observed properties omit it too, so its removal would
    otherwise go undetected.
    """
    if not isinstance(members, Mapping):
        return members
    if inner:
        return (
            {**members, name: _if_declared(declared, members[name], *inner)} if name in members else members
        )
    if declared:
        return {name: None, **members}
    return {key: value for key, value in members.items() if key != name}


def _needs_only_main(call: Call, names: Collection[str]) -> bool:
    """Return whether a sub-call is independent of all other sub-calls."""
    decides = call.when or call.unless or callable(call.at)
    return not decides and _names_none(call.params, names)


def _names_none(template: Any, names: Collection[str]) -> bool:
    if isinstance(template, Mapping):
        return all(_names_none(value, names) for value in template.values())
    if isinstance(template, list | tuple):
        return all(_names_none(value, names) for value in template)
    return not callable(template) and not any(f"{{{name}" in str(template) for name in names)


def _value(name: str, prop: Prop, reading: Reading) -> Any:
    if prop.read:
        value = prop.read(reading)
    else:
        answered = reading.get(reading.spec.source(name))
        convert = prop.convert if reading.record.observed is not None else prop.uncaptured or prop.convert
        value = ABSENT if answered is ABSENT else convert(answered)
    return prop.empty if value is ABSENT else value


def _main(spec: ResourceType, reading: Reading) -> Any:
    call = spec.calls[0]
    params = reading.fill(call.params)
    if params is ABSENT or spec.id_parts not in (0, len(reading.parts)):
        raise NotAddressable(
            f"the state of {reading.record.logical_id} lacks a parameter for {spec.service}:{call.operation}"
        )
    answer = _ask(call, reading, params)
    if callable(call.at):
        part = call.at(answer, reading)
        if part is ABSENT:
            raise ResourceGone
        return part
    part = answer if call.pages else dig(answer, call.at)
    if call.one:
        part = _chosen(call, call.one, answer, part, reading)
    if part is not ABSENT and (part or not call.at):
        return part
    if _lists_none(answer, call.at):
        raise ResourceGone
    operation = f"{call.service or spec.service}:{call.operation}"
    raise EmptyAnswer(operation, call.at or "anything")


def _chosen(call: Call, one: Callable[[Any, Reading], bool], answer: Any, part: Any, reading: Reading) -> Any:
    holder = str(call.at).rpartition(".")[0]
    if part is ABSENT and (not holder or dig(answer, holder) is ABSENT):
        return ABSENT
    found = (
        next((element for element in part if one(element, reading)), ABSENT) if part is not ABSENT else part
    )
    if found is ABSENT:
        raise ResourceGone
    return found


def _lists_none(answer: Any, path: str) -> bool:
    segments = path.split(".")
    return any(s.isdigit() and dig(answer, ".".join(segments[:i])) == [] for i, s in enumerate(segments))


def _sub(call: Call, reading: Reading) -> Any:
    if call.when and not call.when(reading):
        return ABSENT
    if reading.hearsay and reading.hearsay.believed:
        shown = _shown(call, reading)
        if shown is not UNKNOWN:
            reading.hearsay.used = True
            return shown
    params = reading.fill(call.params)
    # If the endpoint does not support the operation, the feature cannot be configured.
    answer = ABSENT if params is ABSENT else _ask(call, reading, params, call.absent + NOT_OFFERED)
    if answer is ABSENT:
        return ABSENT
    if callable(call.at):
        return call.at(answer, reading)
    part = answer if call.pages else dig(answer, call.at)
    return call.lacking if part is ABSENT else part


def _shown(call: Call, reading: Reading) -> Any:
    """Infer a sub-call's result from earlier responses, or return UNKNOWN."""
    if call.unless and call.unless(reading):
        return ABSENT
    return reading.get(call.held, UNKNOWN) if call.held else UNKNOWN


def _ask(call: Call, reading: Reading, params: Mapping[str, Any], absent: tuple[str, ...] = ()) -> Any:
    part = call.at if call.at and isinstance(call.at, str) else EVERY_LIST
    pages_of = part if call.pages else ""
    answer = reading.call(call.operation, params, absent=absent or call.absent, pages_of=pages_of)
    if isinstance(answer, dict):
        answer.pop("ResponseMetadata", None)
    return answer
