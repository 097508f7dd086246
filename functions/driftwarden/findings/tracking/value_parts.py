"""Splits a changed policy or list into parts, so that a later value shows what it has kept of this one.

For example, an intruder adds a statement to a policy, and a pipeline then rewrites the policy. If a part of
that statement is still there, so is the intruder's edit. A part of a policy is one action on one resource for
one principal, so it survives if statements are merged, split or renamed.

A part is stored as a sign and a hash. Viewers can read the hash, so that of hidden text needs the
finding's key. No hash covers a masked value, or the value of a condition.
"""

from collections.abc import Collection, Iterable, Iterator
from itertools import islice, product
from typing import Any, Final

from driftwarden.core.changed_fields import ChangedField
from driftwarden.core.fallback import fall_back_to
from driftwarden.core.findings import Finding
from driftwarden.core.formatting.truncate import format_json
from driftwarden.core.model import ABSENT
from driftwarden.core.property_paths import iter_fields
from driftwarden.core.unknown_values import has_masked
from driftwarden.findings.model.value_hashes import hash_shown_value
from driftwarden.properties.canonical.document import try_parse_json
from driftwarden.secrets.output.changed_fields import list_changed_fields
from driftwarden.secrets.output.findings import format_for_hash
from driftwarden.secrets.output.shown import hide
from driftwarden.secrets.text.references import MASK
from driftwarden.severity.policies.elements import Statement, extract_statements, get_principals, is_allow
from driftwarden.severity.values import to_list

MAX_PARTS: Final = 300
UNCOUNTED: Final = "*"
"""Stands for the parts of a value that has too many. Every later value counts as having kept them."""
_ADDED: Final = "+"
_LOST_DENY: Final = "-"
_LOST_GRANT: Final = "!"
_REMOVED_FIELD: Final = "~"
_MAX_GRANTS: Final = 5_000
_HASH_DIGITS: Final = 12


def _assume_uncounted(_finding: Finding) -> set[str]:
    return {UNCOUNTED}


@fall_back_to(_assume_uncounted)
def hash_parts(finding: Finding) -> set[str]:
    """Hash the parts in which a policy, list or object differs. A scalar or a removed value has none."""
    if not isinstance(try_parse_json(finding.live), dict | list | tuple):
        return set()
    shown = hide(finding)
    live = extract_statements(shown.live)
    if not live:
        return _hash_fields(finding, list_changed_fields(finding), _list_public_fields(shown))
    expected = shown.expected if shown.aligned is ABSENT else shown.aligned
    before = extract_statements(expected)
    after_grants = _index_grants(live)
    before_grants = _index_grants(before)
    if max(len(after_grants), len(before_grants)) >= _MAX_GRANTS:
        return {UNCOUNTED}
    denied = _index_grants(statement for statement in before if not is_allow(statement))
    parts = {_ADDED + _hash_grant(key) for key in after_grants - before_grants}
    return parts | {_LOST_DENY + _hash_grant(key) for key in denied - after_grants}


def limit_parts(parts: Collection[str]) -> tuple[str, ...]:
    """Return parts in their stored form."""
    if len(parts) > MAX_PARTS:
        return (UNCOUNTED,)
    return tuple(sorted(parts))


def select_new_parts(parts: set[str], earlier: Collection[str]) -> set[str]:
    """Return the parts that an edit made.

    An element that it replaced does not count, because that stays missing when the new one is replaced too.
    """
    new = parts.difference(earlier) | (parts & {UNCOUNTED})
    return select_edited_parts(new) or new


def select_edited_parts(parts: set[str]) -> set[str]:
    """Return the parts other than missing elements, which may only have been replaced."""
    return {part for part in parts if not part.startswith(_REMOVED_FIELD)}


def _assume_none(_finding: Finding) -> set[str]:
    return set()


@fall_back_to(_assume_none)
def hash_minor_parts(finding: Finding) -> set[str]:
    """Hash the parts that are known to be less severe than the finding."""
    level = finding.severity.built_in_level or finding.severity.level
    minor: set[str] = set()
    major: set[str] = set()
    public = _list_public_fields(hide(finding))
    for field in finding.fields[:MAX_PARTS]:
        parts = hash_statements(field.live) or _hash_fields(finding, [field], public)
        if field.level and not field.level.is_at_least(level):
            minor |= parts
        else:
            major |= parts
    return minor - major


def hash_statements(value: Any) -> set[str]:
    """Return the parts that the policy statements in a value would be, had they been added."""
    return {_ADDED + _hash_grant(key) for key in _index_grants(extract_statements(value))}


def hash_lost_denials(value: Any) -> set[str]:
    """Return the parts that the `Deny` statements in a value would be, had they been removed."""
    denials = (item for item in extract_statements(value) if not is_allow(item))
    return {_LOST_DENY + _hash_grant(key) for key in _index_grants(denials)}


def hash_lost_grants(statement: Statement, live: Collection[str]) -> set[str]:
    """Return the parts of an `Allow` that are not among the live `hash_statements`. No finding has them."""
    return {_LOST_GRANT + part[1:] for part in hash_statements(statement).difference(live)}


@fall_back_to(_assume_none)
def hash_denials(finding: Finding) -> set[str]:
    """Hash the parts of the live `Deny` statements that an acceptance may cover."""
    return hash_statements([item for item in extract_statements(hide(finding).live) if not is_allow(item)])


def select_shown_parts(written: Collection[str], parts: Collection[str]) -> set[str] | None:
    """Return the parts that a request wrote, given its `hash_statements`, or None if it shows no policy."""
    if not parts or UNCOUNTED in parts or not written:
        return None
    return {part for part in parts if (_ADDED + part[1:] in written) is part.startswith(_ADDED)}


def _index_grants(statements: Iterable[Statement]) -> set[tuple[str, str]]:
    """Return a public text for each principal, action and resource, with the statement's whole condition."""
    grants = (grant for statement in statements for grant in _iter_grants(statement))
    return set(islice(grants, _MAX_GRANTS))


def _iter_grants(statement: Statement) -> Iterator[tuple[str, str]]:
    condition = statement.get("Condition", {})
    shared = [statement.get(name) for name in ("Effect", "NotPrincipal", "NotAction", "NotResource")]
    shared.append(sorted(str(key) for key, _ in iter_fields(condition)))
    prefix = format_json(shared)
    condition_text = format_json(condition)
    principals = sorted(get_principals(statement)) or [""]
    actions, resources = (to_list(statement.get(name, "")) for name in ("Action", "Resource"))
    for principal, action, resource in product(principals, actions, resources):
        yield f"{prefix} {principal} {str(action).lower()} {resource}", condition_text


def _hash_grant(key: tuple[str, str]) -> str:
    return hash_shown_value(key[0])[:_HASH_DIGITS]


def _list_public_fields(shown: Finding) -> Collection[ChangedField] | None:
    """Return the fields as a viewer sees them, or None if nothing of the finding is hidden."""
    if shown.is_hidden:
        return list_changed_fields(shown)
    return None


def _hash_fields(
    finding: Finding, fields: Collection[ChangedField], public: Collection[ChangedField] | None
) -> set[str]:
    """List indexes are left out, because another edit can move the elements."""
    if len(fields) > MAX_PARTS:
        return {UNCOUNTED}
    parts = set()
    for field in fields:
        names = [step for step in field.steps if isinstance(step, str)]
        if has_masked([*field.steps, field.live]):
            # The masked elements of one list cannot be told apart, so each counts as kept while any is live.
            if field.live is not ABSENT:
                parts.add(_ADDED + hash_shown_value([names[:1], MASK])[:_HASH_DIGITS])
            continue
        sign = _REMOVED_FIELD if field.live is ABSENT else _ADDED
        value = field.expected if field.live is ABSENT else field.live
        if public is None or field in public:
            parts.add(sign + hash_shown_value([names, value])[:_HASH_DIGITS])
        elif finding.value_key:
            parts.add(sign + finding.value_key.sign(format_for_hash([names, value]))[:_HASH_DIGITS])
    return parts
