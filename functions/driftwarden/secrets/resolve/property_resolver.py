"""Replace the dynamic references in a resource's properties with values that were already fetched.

For example, `{{resolve:secretsmanager:db}}` becomes a `SecretText` to compare. The reference is kept for
display, and the path gets a mask. A value that cannot be resolved becomes UNKNOWN.

A *token* is one `{{resolve:...}}` in a text. A *substitution* is a `${name}` variable in a document.
`UNKNOWN_PREFIX` marks a template expression that could not be evaluated.

The path of an unresolved value is a gap. It is fixable if its cause is `REFUSED`, as when the scanner may not
read a secret.
"""

from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Final

import orjson

from driftwarden.compare.coverage import is_editable
from driftwarden.core.advice import RESTORE_BY_HAND
from driftwarden.core.findings import Gap
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import (
    ABSENT,
    UNKNOWN,
    NotComparedCause,
    PropertyPath,
    Provenance,
    ResourceState,
    SecretText,
    UnknownValue,
)
from driftwarden.core.unknown_values import UNKNOWN_PREFIX
from driftwarden.properties.canonical.document import UnquotedText, parse_with_placeholders
from driftwarden.secrets.by_path.aliases import (
    casefold_path,
    get_aliases,
    get_property_context,
    to_schema_path,
)
from driftwarden.secrets.by_path.mask import FULL_MASK, SecretMask, build_list_mask
from driftwarden.secrets.resolve.fetch import Resolution, ResolvedReference, UnresolvedReference
from driftwarden.secrets.resolve.substitutions import SubstitutedProperties
from driftwarden.secrets.text.embedded import parse_json_document
from driftwarden.secrets.text.references import MASK, REFERENCE_PATTERN

_PARAMETER_WHITESPACE: Final = "\t\n\r "
_UNQUOTED_SECRET: Final = UnresolvedReference(
    cause=NotComparedCause.UNRESOLVED_TOKEN,
    reason="the definition uses a secret as a number, boolean or object, and only secret texts are compared",
)


@dataclass(frozen=True, slots=True)
class ResolvedNode:
    """A value to compare, the same value as it may be shown, and the mask of its secret parts."""

    value: Any
    display_value: Any
    mask: SecretMask | None = None


@dataclass(frozen=True, slots=True)
class _ResolvedText:
    """A text with all tokens replaced. It is secret if the value of any token is."""

    text: str = field(repr=False)
    is_secret: bool


class PropertyResolver:
    """Resolves the references in one property map and records which paths are secret.

    Attributes:
        unresolved: The values that could not be resolved, and why.
        reference_by_secret: The recorded form of each resolved secret string.
        reference_by_secret_key: The recorded form of each resolved secret map key.
        unwritable: Why a document cannot be reverted, by property name.
        reference_texts: The recorded strings at secret paths that may be shown.
        masked: Where cdkd recorded `***` in place of a secret, so that the deployed value is unknown.
    """

    def __init__(
        self, record: ResourceState, resolutions: Mapping[str, Resolution], substituted: SubstitutedProperties
    ) -> None:
        self.unresolved = UnresolvedValues(record.resource_type)
        self.reference_by_secret: dict[str, str] = {}
        self.reference_by_secret_key: dict[str, str] = {}
        self.unwritable: dict[str, str] = {}
        self.reference_texts: set[str] = set()
        self.masked: list[PropertyPath] = []
        self._is_from_cdkd = not record.source_id
        self._type = record.resource_type
        self._provenance = record.provenance
        self._no_echo_paths = frozenset(_iter_no_echo_paths(record))
        self._casefolded_no_echo_paths = frozenset(map(casefold_path, self._no_echo_paths))
        self._resolutions = resolutions
        self._substituted = substituted

    def resolve(self, raw: Any, path: PropertyPath) -> ResolvedNode:
        """Resolve a value recursively. A NoEcho parameter's value is not recorded, so it is UNKNOWN."""
        if self._is_no_echo(path):
            return ResolvedNode(UNKNOWN, MASK, FULL_MASK)
        if isinstance(raw, str):
            return self._resolve_text(raw, path)
        if isinstance(raw, Mapping):
            return self._resolve_map(raw, path)
        if isinstance(raw, list | tuple):
            return self._resolve_list(raw, path)
        return ResolvedNode(raw, raw)

    def _is_no_echo(self, path: PropertyPath) -> bool:
        # The first test is cheap, and saves the schema lookup for most paths.
        return (
            casefold_path(path) in self._casefolded_no_echo_paths
            and to_schema_path(self._type, path) in self._no_echo_paths
        )

    def _resolve_text(self, raw: str, path: PropertyPath) -> ResolvedNode:
        """Resolve a string. One unresolvable part makes all of it UNKNOWN.

        A JSON document is resolved value by value instead. An unknown text is masked only if it may hold a
        secret: a token or a missing substitution.
        """
        if raw == MASK and self._is_from_cdkd:
            self.masked.append(path)
            return ResolvedNode(UNKNOWN, raw, FULL_MASK)
        if raw == MASK:
            return ResolvedNode(raw, raw, FULL_MASK)
        if definition := self._parse_incomplete_definition(raw, path):
            return self.resolve(definition, path)
        if self._lacks_substitution(raw, path):
            self.unresolved.add_missing_substitution(path)
            return self._mark_unknown_secret(raw, path)

        has_token = REFERENCE_PATTERN.search(raw) is not None
        is_unknown = UNKNOWN_PREFIX in raw
        if has_token or is_unknown or MASK in raw:
            # In a parsed document, the other values can still be compared.
            document = self._parse_document(raw, path)
            if document is not ABSENT:
                return self.resolve(document, path)

        if is_unknown and has_token:
            return self._mark_unknown_secret(raw, path)
        if is_unknown:
            self._mark_unwritable(path)
            return ResolvedNode(UNKNOWN, raw)
        if has_token:
            return self._resolve_tokens(raw, path)
        return ResolvedNode(raw, raw)

    def _resolve_tokens(self, raw: str, path: PropertyPath) -> ResolvedNode:
        resolved = self._replace_tokens(raw, path)
        if resolved is None:
            return self._mark_unknown_secret(raw, path)
        value = _parse_if_unquoted(raw, resolved.text)
        if not resolved.is_secret:
            return ResolvedNode(value, value)
        if not isinstance(value, str):  # Only a text can be a `SecretText`, which keeps it out of all output.
            self.unresolved.add(_UNQUOTED_SECRET, path)
            return self._mark_unknown_secret(raw, path)
        self.reference_texts.add(raw)
        self.reference_by_secret[resolved.text] = raw
        return ResolvedNode(SecretText(resolved.text), raw, FULL_MASK)

    def _mark_unknown_secret(self, raw: str, path: PropertyPath) -> ResolvedNode:
        self.reference_texts.add(raw)
        self._mark_unwritable(path)
        return ResolvedNode(UNKNOWN, raw, FULL_MASK)

    def _mark_unwritable(self, path: PropertyPath) -> None:
        """Forbid the revert of a document with substitutions if `path` is in one."""
        if not path:
            return
        name = str(path[0])
        if name in self._substituted.documents:
            self.unwritable[name] = (
                f"{name} needs a value that the state does not contain. Instead, {RESTORE_BY_HAND}"
            )

    def _lacks_substitution(self, raw: str, path: PropertyPath) -> bool:
        """Return whether the text uses a substitution with no recorded value."""
        pattern = self._substituted.missing_variables.get(str(path[0]))
        return pattern is not None and pattern.search(raw) is not None

    def _parse_incomplete_definition(self, raw: str, path: PropertyPath) -> Any:
        """Parse a definition's JSON text if a value in it is unknown, even one without quotes.

        The rest of the definition can then be compared. Returns None for any other text.
        """
        is_incomplete = UNKNOWN_PREFIX in raw or self._lacks_substitution(raw, path)
        if is_incomplete and get_property_context(self._type, path).has_substitutions:
            return parse_with_placeholders(raw, partial(parse_json_document, default=None))
        return None

    def _parse_document(self, raw: str, path: PropertyPath) -> Any:
        """Parse the text if the property is a JSON document. Otherwise return ABSENT."""
        if path[0] in self._substituted.documents or get_property_context(self._type, path).is_document:
            return parse_json_document(raw)
        return ABSENT

    def _resolve_map(self, raw: Mapping[str, Any], path: PropertyPath) -> ResolvedNode:
        values: dict[str, Any] = {}
        display_values: dict[str, Any] = {}
        fields: dict[str, SecretMask] = {}
        keys_resolved = True
        for key, item in raw.items():
            node = self.resolve(item, (*path, key))
            resolved_key = self._resolve_key(key, path)
            if resolved_key is None:
                keys_resolved = False
            name = resolved_key or key
            values[name] = node.value
            display_values[name] = node.display_value
            if node.mask:
                fields[name] = node.mask
        if not keys_resolved:
            self._mark_unwritable(path)
            # With its key unresolved, the live entry would be reported as added.
            return ResolvedNode(UNKNOWN, display_values, FULL_MASK)
        if fields:
            return ResolvedNode(values, display_values, SecretMask(fields=fields))
        return ResolvedNode(values, display_values)

    def _resolve_key(self, key: str, path: PropertyPath) -> str | None:
        """Return the resolved map key, or None if it cannot be resolved."""
        if UNKNOWN_PREFIX in key:
            return None
        if self._lacks_substitution(key, (*path, key)):
            self.unresolved.add_missing_substitution((*path, key))
            return None

        resolved = self._replace_tokens(key, path)
        if resolved is None:
            return None
        if resolved.is_secret:
            self.reference_by_secret_key[resolved.text] = key
        return resolved.text

    def _resolve_list(self, raw: list[Any] | tuple[Any, ...], path: PropertyPath) -> ResolvedNode:
        nodes = [self.resolve(item, (*path, index)) for index, item in enumerate(raw)]
        values = [node.value for node in nodes]
        display_values = [node.display_value for node in nodes]
        mask = build_list_mask([(node.display_value, node.mask) for node in nodes])
        return ResolvedNode(values, display_values, mask)

    def _replace_tokens(self, raw: str, path: PropertyPath) -> _ResolvedText | None:
        """Return the resolved text, or None if a token has no value. Failures are added to `unresolved`."""
        resolutions = [self._resolutions.get(token) for token in REFERENCE_PATTERN.findall(raw)]
        for resolution in resolutions:
            if isinstance(resolution, UnresolvedReference):
                self.unresolved.add(resolution, path, is_token=True)
        values = [resolution for resolution in resolutions if isinstance(resolution, ResolvedReference)]
        if len(values) < len(resolutions):
            return None
        parts = iter(values)
        text = REFERENCE_PATTERN.sub(lambda token: self._trim(next(parts).text, token[0], path), raw)
        return _ResolvedText(text, is_secret=any(value.secret for value in values))

    def _trim(self, text: str, token: str, path: PropertyPath) -> str:
        """Return a token's value as cdkd sent it. A nested stack's parameter drops whitespace at the ends."""
        trims = self._provenance.get(token, Provenance()).trims
        steps = tuple(map(str, path))
        ends = {end for use, end in trims if steps[: len(use)] == use}
        # AWS can return the value at another path than the template's, as in a reordered list.
        ends = ends or {end for _, end in trims}
        trimmed = text
        if ends and ends <= {"lead", "both"}:
            trimmed = trimmed.lstrip(_PARAMETER_WHITESPACE)
        if ends and ends <= {"trail", "both"}:
            trimmed = trimmed.rstrip(_PARAMETER_WHITESPACE)
        return trimmed or text


def _parse_if_unquoted(raw: str, text: str) -> Any:
    """Return the resolved `text` of `raw`, as a number, boolean or object if its document has it as one."""
    if isinstance(raw, UnquotedText):
        with suppress(orjson.JSONDecodeError):
            return orjson.loads(text)
    return text


def _iter_no_echo_paths(record: ResourceState) -> Iterator[PropertyPath]:
    """Yield the NoEcho paths under their schema names and all aliases."""
    for leaf in record.no_echo_leaves:
        path = to_schema_path(record.resource_type, leaf)
        yield path
        for alias in get_aliases(record.resource_type, str(path[0])):
            yield (alias, *path[1:])


class UnresolvedValues:
    """The values of one resource that could not be resolved.

    Attributes:
        problems: Why values could not be resolved, in order and without duplicates.
        gaps: The values that cannot be compared, by path.
        unavailable: For each gap that a user can fix, whether all of its references are denied or deleted.
    """

    def __init__(self, resource_type: str) -> None:
        self._type = resource_type
        self.problems: dict[UnresolvedReference, None] = {}
        self.gaps: dict[PropertyPath, Gap] = {}
        self.unavailable: dict[PropertyPath, bool] = {}

    def add_unknown_values(self, values: Iterable[UnknownValue]) -> None:
        """Record the template's unknown values."""
        for value in values:
            reason = f"{format_path(value.path)}: {value.reason}"
            problem = UnresolvedReference(cause=value.cause, reason=reason, fault=value.fault)
            self.add(problem, value.path, gap_reason=value.reason)

    def add(
        self,
        problem: UnresolvedReference,
        path: PropertyPath,
        *,
        gap_reason: str = "",
        is_token: bool = False,
    ) -> None:
        """Record why a path cannot be compared, unless nobody can edit its value.

        A path keeps its first reason, but one that the user can fix replaces it. The gap has the
        problem's reason, unless there is a `gap_reason`. With `is_token`, that reason names a token.
        """
        if not is_editable(self._type, path):
            return
        self.problems[problem] = None
        fixable = problem.cause is NotComparedCause.REFUSED
        if fixable or path not in self.gaps:
            reason = gap_reason or problem.reason
            self.gaps[path] = Gap(
                path=path,
                reason=reason,
                fixable=fixable,
                fault=problem.fault,
                has_reference=is_token and not fixable,
            )
        if fixable:
            self.unavailable[path] = problem.is_unavailable and self.unavailable.get(path, True)

    def add_missing_substitution(self, path: PropertyPath) -> None:
        """Record that a document uses a `${name}` variable whose value is not in the state."""
        reason = (
            f"{path[0]} needs a substitution that is missing or masked in the state, so the "
            "document is only partly compared"
        )
        self.add(UnresolvedReference(cause=NotComparedCause.UNRESOLVED_TOKEN, reason=reason), path)
