"""Apply recorded substitutions to documents that contain `${name}` variables."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import field
from typing import Any, Final

from driftwarden.compare.canonical.document import substituted
from driftwarden.frozen import dataclass
from driftwarden.model import ABSENT, Path, Properties, Record
from driftwarden.regex import regex
from driftwarden.secrets.aliases import folded, substitutions_of, under_any_case
from driftwarden.secrets.placeholders import OPENING
from driftwarden.secrets.references import MASK
from driftwarden.secrets.stencil import json_document

_ANY_NAME: Final = regex(r"\$\{[^}]+\}")


@dataclass(frozen=True, slots=True, kw_only=True)
class Filled:
    """Properties with substitutions applied and dynamic references still unresolved.

    Attributes:
        values: The properties. Documents that contain secrets are parsed so that they can be partly masked.
        documents: Names of the properties that have substitutions.
        missing_variables: Per document, a pattern for the variables that have no known value.
    """

    values: Properties = field(repr=False)
    documents: frozenset[str] = frozenset()
    open: Mapping[str, re.Pattern[str]] = field(default_factory=dict)


def fill(record: Record, bag: Properties) -> Filled:
    """Apply a resource's substitutions to its template or observed properties."""
    values: dict[str, Any] = {}
    unknown: dict[str, re.Pattern[str]] = {}
    for name, source in substitutions_of(record.resource_type).items():
        given = under_any_case(record.properties, source)
        document = bag.get(name, ABSENT)
        if given is ABSENT or document is ABSENT:
            continue
        known, missing = _given(given, source, {folded(leaf) for leaf in record.no_echo_leaves})
        hides = missing is not None or any(OPENING in str(text) for text in known.values())
        document = substituted(_as_object(document) if hides else document, known)
        values[name] = _as_object(document) if hides else document
        if missing is not None and bag is not record.observed:
            unknown[name] = missing
    if not values:
        return Filled(values=bag)
    return Filled(values={**bag, **values}, documents=frozenset(values), open=unknown)


def _given(given: Any, source: str, hidden: set[Path]) -> tuple[dict[str, Any], re.Pattern[str] | None]:
    """Return the known values by name, and a pattern for the variables without one."""
    if not isinstance(given, Mapping) or folded((source,)) in hidden:
        return {}, _ANY_NAME
    known = {
        name: text
        for name, text in given.items()
        if isinstance(text, str | int | float) and text != MASK and folded((source, name)) not in hidden
    }
    missing = [re.escape(f"${{{name}}}") for name in given if name not in known]
    return known, re.compile("|".join(missing)) if missing else None


def _as_object(document: Any) -> Any:
    inner = json_document(document) if isinstance(document, str) else ABSENT
    return document if inner is ABSENT else inner
