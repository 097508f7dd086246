"""The `compare --jsonl` command: compare recorded and live properties without calling AWS."""

from __future__ import annotations

import logging
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

import orjson

from driftwarden.compare import Context, compare
from driftwarden.compare.why import Why, listening, reasons
from driftwarden.errors import noted
from driftwarden.model import ABSENT, Path, Record, StackRef, StackState, StateOrigin
from driftwarden.report.stack import plain_change
from driftwarden.resources.registry import find
from driftwarden.resources.skipped import RUN_TIME_STATE, is_read
from driftwarden.secrets import Bound, Offline, bind, conceal, learn_live
from driftwarden.secrets.known import recorded_credentials
from driftwarden.wording.paths import dotted

log = logging.getLogger(__name__)


class _BadLine(ValueError):
    """An input line is invalid. The message never quotes the line, which may contain secrets."""


def compare_lines(lines: Iterable[str | bytes], *, why: bool = False) -> Iterator[dict[str, Any]]:
    """Compare each non-empty JSON line. Dynamic references are treated as unresolvable.

    Args:
        lines: JSON objects with `id`, the fields of a state entry, and `aws` (live properties or null).
        why: Add `"why": [{"path", "accepted", "rule", "declared", "evidence"?}]` for each differing path.

    Returns:
        `{"id", "outcome", "changes", "appeared"?, "cause"?}` per line, in order. An invalid line gives
        `{"id", "outcome": "error", "error"}` and does not stop processing.
    """
    return (_answer(line, why) for line in lines if line.strip())


def _answer(line: str | bytes, why: bool) -> dict[str, Any]:
    case: Any = None
    try:
        case = orjson.loads(line)
        return {"id": _given_id(case), **_verdict(case, why)}
    except orjson.JSONDecodeError:
        return {"id": None, "outcome": "error", "error": "the line is not JSON"}
    except _BadLine as error:
        return {"id": _id(case), "outcome": "error", "error": str(error)}
    except Exception as error:
        return {
            "id": _id(case),
            "outcome": "error",
            "error": f"the line cannot be compared: {noted(log, 'comparing a line failed', error)}",
        }


def _given_id(case: Any) -> Any:
    if not isinstance(case, Mapping) or "id" not in case:
        raise _BadLine("the line is not an object with an id")
    return case["id"]


def _id(case: Any) -> Any:
    return case.get("id") if isinstance(case, Mapping) else None


def _verdict(case: Mapping[str, Any], why: bool) -> dict[str, Any]:
    record = _record(case, str(case.get("logicalId", "")))
    if not is_read(record.resource_type):
        return {"outcome": "skipped", "changes": []}
    live = case.get("aws", ABSENT)
    if live is None:
        return {"outcome": "deleted", "changes": []}
    if not isinstance(live, Mapping):
        raise _BadLine("aws must be an object, or null for a deleted resource")
    if record.resource_type in RUN_TIME_STATE and find(record.resource_type) is None:
        return {"outcome": "unsupported", "changes": []}
    state = _state(case, record)
    bound = bind(record, state, Offline())
    learn_live(live, record, bound)
    context = Context(
        region=state.ref.region,
        account_id=case.get("accountId"),
        stack=state.ref.name,
        siblings=state.records,
    )
    with listening() as heard:
        result = compare(record, bound.values, live, context)
        differing = (*result.changes, *result.appeared) if why else ()
        whys = [*reasons(record.resource_type, bound.values, live, differing, heard)] if why else []
    for sibling in state.records.values() if result.changes or result.appeared else ():
        for credential in recorded_credentials(sibling):
            bound.redactor.add(credential)
    changes = conceal(result.changes, bound, record)
    quiet = "clean" if bound.cause is None else "notCompared"
    answer: dict[str, Any] = {
        "outcome": "drifted" if changes else quiet,
        "changes": [plain_change(change) for change in changes],
    }
    if result.appeared:
        answer["appeared"] = [plain_change(change) for change in conceal(result.appeared, bound, record)]
    if bound.cause is not None:
        answer["cause"] = str(bound.cause)
    if why:
        answer["why"] = [_why(one, bound) for one in whys]
    return answer


def _why(one: Why, bound: Bound) -> dict[str, Any]:
    return one.as_json(dotted(bound.redactor.redact_path(one.path)))


def _state(case: Mapping[str, Any], record: Record) -> StackState:
    siblings = _object(case, "siblings")
    records = {name: _record(sibling, name) for name, sibling in siblings.items()}
    records[record.logical_id] = record
    ref = StackRef(str(case.get("stack", "")), str(case.get("region", "")))
    return StackState(ref=ref, version=1, records=records, origin=StateOrigin(bucket="", key="", etag=""))


def _record(case: Any, logical_id: str) -> Record:
    if not isinstance(case, Mapping):
        raise _BadLine("a resource must be an object")
    if not isinstance(case.get("resourceType"), str):
        raise _BadLine("resourceType must be a string")
    observed = case.get("observedProperties")
    if observed is not None and not isinstance(observed, Mapping):
        raise _BadLine("observedProperties must be an object")
    return Record(
        logical_id=logical_id,
        resource_type=case["resourceType"],
        physical_id=str(case.get("physicalId", "")),
        properties=_object(case, "properties"),
        observed=observed,
        attributes=_object(case, "attributes"),
        provisioned_by=str(case.get("provisionedBy", "sdk")),
        no_echo_leaves=tuple(_leaves(case.get("noEchoLeaves"))),
    )


def _object(case: Mapping[str, Any], key: str) -> Mapping[str, Any]:
    value = case.get(key)
    if value is None:
        return {}
    if not isinstance(value, Mapping):
        raise _BadLine(f"{key} must be an object")
    return value


def _leaves(value: Any) -> Iterator[Path]:
    for leaf in value if isinstance(value, list) else ():
        if isinstance(leaf, list) and leaf and all(isinstance(part, str | int) for part in leaf):
            yield tuple(leaf)
