"""Finds the live value at a finding's path, and tells whether it changed since the finding was reported."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final, NamedTuple

from driftwarden.compare.elements import get_property, index_elements
from driftwarden.core.difference import Difference
from driftwarden.core.errors import ReadError
from driftwarden.core.evidence import Observation
from driftwarden.core.findings import GapCause, Kind
from driftwarden.core.formatting.paths import parse_path
from driftwarden.core.formatting.safe_json import dumps, to_json_value
from driftwarden.core.model import ABSENT, UNKNOWN, Path, ResourceState
from driftwarden.core.policy_copies import get_target, remove_target
from driftwarden.core.unknown_values import contains_unknown
from driftwarden.findings.evidence import digest_live_value
from driftwarden.findings.model import TrackedFinding
from driftwarden.resources.registry import find_parent_type
from driftwarden.scan.resource.code import CODE_HASH
from driftwarden.scan.resource.hashing import SecretHasher, is_hashed
from driftwarden.scan.resource.result import ResourceScanResult
from driftwarden.scan.snapshots.correct_values import sort_lists
from driftwarden.secrets import MASK
from driftwarden.secrets.aliases import get_aliases, get_ignoring_case

_KEY_ID_DIGITS: Final = 8
_VALUE_DIGITS: Final = 24
_HASH_DIGITS: Final = 32


class LiveValue(NamedTuple):
    """The value at a finding's path. Contains secrets, even in its path.

    Attributes:
        value: ABSENT if there is none. UNKNOWN if it was not read, or is one of several masked entries.
        is_changed: None if neither the finding's hash nor its digest can tell.
    """

    path: Path
    value: Any
    is_changed: bool | None


def hash_live_value(hasher: SecretHasher, record: ResourceState, path: Path, value: Any) -> str:
    """Return the `Observation.hash` of a value. The id of the key shows when two hashes are comparable."""
    if contains_unknown(value):
        return ""
    key_id = hasher(b"key id")
    if not key_id:
        return ""

    content = None
    if value is not ABSENT:
        content = sort_lists(to_json_value(value))
    value_hash = str(hasher(dumps([to_json_value(path), content])))[-_VALUE_DIGITS:]
    # Add the resource. Otherwise a reader could see that two resources have the same secret.
    resource_hash = str(hasher(dumps([record.resource_type, record.physical_id, value_hash])))
    return f"{key_id[-_KEY_ID_DIGITS:]}:{resource_hash[-_HASH_DIGITS:]}"


def is_comparable(first: str, second: str) -> bool:
    """Return whether two results of `hash_live_value` have the same key."""
    return bool(first) and first.partition(":")[0] == second.partition(":")[0]


def check_live_value(result: ResourceScanResult, finding: TrackedFinding, hasher: SecretHasher) -> LiveValue:
    """Return the live value of a finding. `result` is that of a resource that was read."""
    path = parse_path(finding.path)
    result = result.select_copy(get_target(path))
    path = remove_target(path)
    stored = finding.evidence.observation.hash if finding.evidence.observation else ""
    has_hash = is_comparable(stored, hash_live_value(hasher, result.record, (), ""))
    is_masked = MASK in finding.path and finding.kind is not Kind.ADDITION
    candidates = list(_iter_masked_paths(result, path)) if is_masked else [path]
    values = [(candidate, read_live_value(result, candidate, finding.kind)) for candidate in candidates]
    for candidate, value in values if has_hash else ():
        if hash_live_value(hasher, result.record, candidate, value) == stored:
            return LiveValue(candidate, value, is_changed=False)
    if contains_unknown(values) or (is_masked and values and not has_hash):
        return LiveValue(path, UNKNOWN, is_changed=None)
    value = ABSENT if is_masked else values[0][1]
    shown = result.redact(Difference(path=path, live=value, kind=finding.kind)).live
    if MASK not in str(shown) and digest_live_value(shown) == (finding.revisions.current or finding).digest:
        return LiveValue(path, value, is_changed=False)
    # A finding leaves out the elements that other resources add, so its digest is not that of the list.
    prop = get_property(finding.type, path)
    is_shared = value is not ABSENT and prop.pattern in prop.rules.owned_by
    return LiveValue(path, value, True if has_hash or not (MASK in str(shown) or is_shared) else None)


def is_restored(seen: Observation, live: LiveValue, live_hash: str) -> bool:
    """Return whether a value is certainly the one that was expected when its finding was reported."""
    if seen.expected is not None and not is_hashed(seen.expected):
        return str(seen.expected).lower() == str(live.value).lower()
    return bool(seen.expected_hash) and seen.expected_hash == live_hash


def read_live_value(result: ResourceScanResult, path: Path, kind: Kind) -> Any:
    """Return the live value or child at a path, ABSENT, or UNKNOWN if it was not read."""
    if path == (CODE_HASH,):
        return result.code_hash or UNKNOWN
    resource_type = result.record.resource_type
    value = ABSENT if kind is Kind.ADDITION else get_enclosing_value(resource_type, result.live, path)
    if value is not ABSENT:
        return value
    # These gaps are in the expected values.
    own = (
        [(gap.path, gap.reason) for gap in result.resolved_baseline.gaps] if result.resolved_baseline else []
    )
    gaps = (
        g for g in result.resource.gaps if g.cause is not GapCause.MASKED and (g.path, g.reason) not in own
    )
    if any(gap.hides(path) for gap in gaps) or get_property(resource_type, path).declaration.if_declared:
        return UNKNOWN
    parent = find_parent_type(resource_type)
    collection = next((c for c in (parent.children if parent else ()) if c.name == path[0]), None)
    try:
        if not (collection and result.children):
            return ABSENT
        return result.children.read_definition(collection, path)
    except ReadError:
        return UNKNOWN


def get_enclosing_value(resource_type: str, root: Any, path: Path) -> Any:
    """Return the value or element at a path, or else the text or unkeyed list that the path leads into.

    Returns:
        ABSENT if there is none, and UNKNOWN if an element with an unknown key could be the one.
    """
    if isinstance(root, Mapping) and path[0] not in root:
        aliases = (root[name] for name in get_aliases(resource_type, str(path[0])) if name in root)
        root = {**root, path[0]: next(aliases, get_ignoring_case(root, str(path[0])))}
    for depth, step in enumerate(path):
        entries = _index_entries(resource_type, root, path[:depth])
        if entries is None:
            return root
        if step not in entries:
            if any(MASK in key and contains_unknown(entries[key]) for key in entries):
                return UNKNOWN
            return ABSENT
        root = entries[str(step)]
    return root


def _index_entries(resource_type: str, value: Any, path: Path) -> Mapping[str, Any] | None:
    if isinstance(value, list):
        return index_elements(get_property(resource_type, path), value)
    if isinstance(value, Mapping):
        return value
    return None


def _iter_masked_paths(result: ResourceScanResult, path: Path) -> Iterator[Path]:
    """Yield the live paths that a path with a masked key can stand for."""
    depth = next(index for index, step in enumerate(path) if MASK in str(step))
    resource_type = result.record.resource_type
    parent = path[:depth]
    value = get_enclosing_value(resource_type, result.live, parent) if parent else result.live
    if value is UNKNOWN:
        yield path
    for key in _index_entries(resource_type, value, parent) or ():
        yield (*parent, key, *path[depth + 1 :])
