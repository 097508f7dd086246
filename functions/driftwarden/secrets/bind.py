"""Prepare a resource's baseline for comparison by resolving its dynamic references."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any, Final

from driftwarden.frozen import dataclass
from driftwarden.model import ABSENT, UNKNOWN, Cause, Path, Record, SecretText, StackState
from driftwarden.secrets.aliases import folded, made_of, place_of, spelled, twins
from driftwarden.secrets.bound import Bound
from driftwarden.secrets.filled import Filled, fill
from driftwarden.secrets.known import recorded_credentials
from driftwarden.secrets.references import MASK, TOKEN, mentions_secrets
from driftwarden.secrets.resolve import Answer, Resolver, Unresolved
from driftwarden.secrets.stencil import SECRET, Stencil, at, json_document, list_stencil, merged, veiled

_REASONS: Final = 3


def bind(record: Record, state: StackState, resolver: Resolver) -> Bound:
    """Resolve the dynamic references and substitutions in a resource's baseline.

    Args:
        record: The resource's entry in the state file.
        state: The stack's state, which determines each reference's region.
        resolver: Fetches referenced values. The resource's secrets are added to its redactor.

    Returns:
        The baseline, containing plaintext secrets. An unresolvable reference does not raise: its value
        becomes UNKNOWN and `cause` is set.
    """
    redactor = resolver.redactor
    for credential in recorded_credentials(record):
        redactor.add(credential)
    baseline = fill(record, record.baseline)
    if not mentions_secrets(record) and not baseline.open:
        return Bound(values=baseline.values, sent=record.properties, shown=baseline.values, redactor=redactor)
    answers = resolver.resolve_all(record, state)
    redactor.add_references(answers)
    binder = _Binder(record, answers, baseline)
    place = binder.bind(baseline.values, ())
    sent, stencil, shown = place, place.stencil, place.shown
    if record.observed is not None:
        # Observed properties may contain a referenced secret in plaintext, possibly under an alias.
        filled = fill(record, record.properties)
        sent = _Binder(record, answers, filled).bind(filled.values, ())
        stencil = merged(sent.stencil, stencil)
    stencil = _under_every_name(record, stencil)
    if record.observed is not None:
        shown = veiled(shown, stencil, binder.kept)
    return Bound(
        values=place.value if isinstance(place.value, Mapping) else {},
        sent=_known_of(sent.value) if isinstance(sent.value, Mapping) else {},
        cause=_cause(binder.problems),
        reason=_reason(binder.problems),
        masked=tuple(leaf for leaf in dict.fromkeys(record.no_echo_leaves) if _exists(leaf, record)),
        shown=shown,
        stencil=stencil,
        originals=binder.originals,
        keys=binder.keys,
        unwritable=binder.unwritable,
        redactor=redactor,
    )


def _under_every_name(record: Record, stencil: Stencil | None) -> Stencil | None:
    if stencil is None or stencil.secret:
        return stencil
    fields = dict(stencil.fields)
    for name, hidden in stencil.fields.items():
        for twin in twins(record.resource_type, name):
            fields[twin] = merged(fields.get(twin), hidden) or hidden
    for name in stencil.fields:
        documents = made_of(record.resource_type, name)
        if not any(isinstance(fill(record, record.properties).values.get(d), Mapping) for d in documents):
            # The secret's position in the document is unknown, so mask the whole document.
            fields |= dict.fromkeys(documents, SECRET)
    return replace(stencil, fields=fields)


def in_the_clear(value: Any) -> Any:
    """Return a copy with each `SecretText` converted to plaintext, for use in an AWS request."""
    if isinstance(value, SecretText):
        return "".join(value)
    if isinstance(value, Mapping):
        return {key: in_the_clear(item) for key, item in value.items() if item is not ABSENT}
    return [in_the_clear(item) for item in value] if isinstance(value, list | tuple) else value


def _known_of(value: Any) -> Any:
    """Return a plaintext copy without UNKNOWN and masked values."""
    if isinstance(value, Mapping):
        return {key: _known_of(item) for key, item in value.items() if _is_known(item)}
    if isinstance(value, list | tuple):
        return [_known_of(item) for item in value if _is_known(item)]
    return in_the_clear(value)


def _is_known(value: Any) -> bool:
    return value is not UNKNOWN and not (isinstance(value, str) and value == MASK)


@dataclass(frozen=True, slots=True)
class _Place:
    value: Any
    shown: Any
    stencil: Stencil | None = None


class _Binder:
    """Resolves the references in one property map and records which paths are secret."""

    def __init__(self, record: Record, answers: Mapping[str, Answer], filled: Filled) -> None:
        self.problems: dict[Unresolved, None] = {}
        self.originals: dict[str, str] = {}
        self.keys: dict[str, str] = {}
        self.unwritable: dict[str, str] = {}
        self._kept: set[str] = set()
        self._type = record.resource_type
        self._leaves = frozenset(_leaves(record))
        self._nearly = frozenset(map(folded, self._leaves))
        self._answers = answers
        self._filled = filled

    @property
    def kept(self) -> frozenset[str]:
        return frozenset(self._kept)

    def bind(self, raw: Any, path: Path) -> _Place:
        if self._nearly and folded(path) in self._nearly and spelled(self._type, path) in self._leaves:
            return _Place(UNKNOWN, MASK, SECRET)
        if isinstance(raw, str):
            return self._bind_text(raw, path)
        if isinstance(raw, Mapping):
            return self._bind_map(raw, path)
        if isinstance(raw, list | tuple):
            return self._bind_list(raw, path)
        return _Place(raw, raw)

    def _bind_text(self, raw: str, path: Path) -> _Place:
        if raw == MASK:
            return _Place(raw, raw, SECRET)
        if self._is_open(raw, path):
            return self._unknown(raw, path)
        token = "{{resolve:" in raw and TOKEN.search(raw) is not None
        if (token or MASK in raw) and (document := self._document(raw, path)) is not ABSENT:
            return self.bind(document, path)
        return self._bind_tokens(raw, path) if token else _Place(raw, raw)

    def _bind_tokens(self, raw: str, path: Path) -> _Place:
        text, secret = self._resolve(raw)
        if text is None:
            return self._unknown(raw, path)
        if not secret:
            return _Place(text, text)
        self._kept.add(raw)
        self.originals[text] = raw
        return _Place(SecretText(text), raw, SECRET)

    def _unknown(self, raw: str, path: Path) -> _Place:
        self._kept.add(raw)
        self._not_writable(path)
        return _Place(UNKNOWN, raw, SECRET)

    def _not_writable(self, path: Path) -> None:
        name = str(path[0]) if path else ""
        if name in self._filled.documents:
            self.unwritable[name] = f"{name} needs a value that the state does not contain; deploy the stack"

    def _is_open(self, raw: str, path: Path) -> bool:
        """Return whether the text uses a substitution with no recorded value, and record the problem."""
        pattern = self._filled.open.get(str(path[0])) if path else None
        if pattern is None or not pattern.search(raw):
            return False
        reason = (
            f"{path[0]} needs a substitution that is missing or masked in the state: deploy the "
            "stack to compare the whole document"
        )
        self.problems[Unresolved(cause=Cause.UNRESOLVED_TOKEN, reason=reason)] = None
        return True

    def _document(self, raw: str, path: Path) -> Any:
        """Parse the text if the property is a JSON document. Otherwise return ABSENT."""
        document = json_document(raw)
        if document is ABSENT or path[0] in self._filled.documents or place_of(self._type, path).document:
            return document
        return ABSENT

    def _bind_map(self, raw: Mapping[str, Any], path: Path) -> _Place:
        values: dict[str, Any] = {}
        shown: dict[str, Any] = {}
        fields: dict[str, Stencil] = {}
        known = True
        for key, item in raw.items():
            place = self.bind(item, (*path, key))
            name = self._bind_key(key, path)
            known = known and name is not None
            values[name or key] = place.value
            shown[name or key] = place.shown
            if place.stencil:
                fields[name or key] = place.stencil
        if not known:
            self._not_writable(path)
            # With its key unresolved, the live entry would be reported as added.
            return _Place(UNKNOWN, shown, SECRET)
        return _Place(values, shown, Stencil(fields=fields) if fields else None)

    def _bind_key(self, key: str, path: Path) -> str | None:
        """Return the resolved map key, or None if it cannot be resolved."""
        if self._is_open(key, (*path, key)):
            return None
        if "{{resolve:" not in key or not TOKEN.search(key):
            return key
        name, secret = self._resolve(key)
        if name is not None and secret:
            self.keys[name] = key
        return name

    def _bind_list(self, raw: list[Any] | tuple[Any, ...], path: Path) -> _Place:
        places = [self.bind(item, (*path, index)) for index, item in enumerate(raw)]
        values, shown = [place.value for place in places], [place.shown for place in places]
        return _Place(values, shown, list_stencil([(place.shown, place.stencil) for place in places]))

    def _resolve(self, raw: str) -> tuple[str | None, bool]:
        """Return the resolved text (None if any token fails) and whether it contains a secret."""
        answers = [self._answers[token] for token in TOKEN.findall(raw)]
        unresolved = [answer for answer in answers if isinstance(answer, Unresolved)]
        if unresolved:
            self.problems.update(dict.fromkeys(unresolved))
            return None, True
        parts = iter(answers)
        resolved = TOKEN.sub(lambda _: _text(next(parts)), raw)
        return resolved, any(not isinstance(answer, Unresolved) and answer.secret for answer in answers)


def _leaves(record: Record) -> Iterator[Path]:
    """Yield the NoEcho paths under their schema names and all aliases."""
    for leaf in record.no_echo_leaves:
        path = spelled(record.resource_type, leaf)
        yield path
        for twin in twins(record.resource_type, str(path[0])):
            yield (twin, *path[1:])


def _text(answer: Answer) -> str:
    return "" if isinstance(answer, Unresolved) else answer.text


def _cause(problems: Mapping[Unresolved, None]) -> Cause | None:
    """Prefer REFUSED over other causes, because the user can fix it."""
    causes = {problem.cause for problem in problems}
    return Cause.REFUSED if Cause.REFUSED in causes else next(iter(causes), None)


def _reason(problems: Mapping[Unresolved, None]) -> str:
    reasons = [problem.reason for problem in problems]
    more = len(reasons) - _REASONS
    return "; ".join(reasons[:_REASONS]) + (f"; and {more} more" if more > 0 else "")


def _exists(leaf: Path, record: Record) -> bool:
    return at(record.properties, leaf) is not ABSENT or at(record.baseline, leaf) is not ABSENT
