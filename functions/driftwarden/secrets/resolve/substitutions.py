"""Apply recorded substitutions to documents that contain `${name}` variables.

For example, a state machine's `DefinitionSubstitutions` supply the variables of its `DefinitionString`. AWS
returns only the substituted definition, so that is the expected value.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Final

from driftwarden.core.model import ABSENT, Properties, PropertyPath, ResourceState
from driftwarden.properties.canonical.document import apply_substitutions
from driftwarden.properties.rules.type_rules import get_type_rules
from driftwarden.secrets.by_path.aliases import casefold_path, get_ignoring_case
from driftwarden.secrets.by_path.placeholders import REFERENCE_PREFIX
from driftwarden.secrets.text.embedded import parse_json_document
from driftwarden.secrets.text.references import MASK

_ANY_VARIABLE: Final = re.compile(r"\$\{[^}]+\}")


@dataclass(frozen=True, slots=True, kw_only=True)
class SubstitutedProperties:
    """Properties with substitutions applied and dynamic references still unresolved.

    Attributes:
        values: The properties. Documents that contain secrets are parsed so that they can be partly masked.
        documents: Names of the properties that have substitutions.
        missing_variables: Per document, a pattern for the variables that have no known value.
    """

    values: Properties = field(repr=False)
    documents: frozenset[str] = frozenset()
    missing_variables: Mapping[str, re.Pattern[str]] = field(default_factory=dict)


def substitute_documents(record: ResourceState, properties: Properties) -> SubstitutedProperties:
    """Apply a resource's substitutions to its template or capture."""
    values: dict[str, Any] = {}
    missing_variables: dict[str, re.Pattern[str]] = {}
    for name, property_name in get_type_rules(record.resource_type).substitutions.items():
        substitutions = get_ignoring_case(record.properties, property_name)
        document = properties.get(name, ABSENT)
        if substitutions is ABSENT or document is ABSENT:
            continue

        no_echo_paths = {casefold_path(leaf) for leaf in record.no_echo_leaves}
        known, missing = _split_substitutions(substitutions, property_name, no_echo_paths)
        has_secrets = missing is not None or any(REFERENCE_PREFIX in str(text) for text in known.values())
        if has_secrets:
            # Some texts are valid JSON only after their variables are replaced, so parse twice.
            substituted = apply_substitutions(_parse_if_json(document), known)
            values[name] = _parse_if_json(substituted)
        else:
            values[name] = apply_substitutions(document, known)
        # Observed properties were read from AWS, so their variables are already replaced.
        if missing is not None and properties is not record.cdkd_capture:
            missing_variables[name] = missing
    if not values:
        return SubstitutedProperties(values=properties)
    return SubstitutedProperties(
        values={**properties, **values}, documents=frozenset(values), missing_variables=missing_variables
    )


def _split_substitutions(
    substitutions: Any, property_name: str, no_echo_paths: set[PropertyPath]
) -> tuple[dict[str, Any], re.Pattern[str] | None]:
    """Return the known values by name, and a pattern for the variables without one."""
    if not isinstance(substitutions, Mapping) or casefold_path((property_name,)) in no_echo_paths:
        return {}, _ANY_VARIABLE

    known = {}
    missing = []
    for name, text in substitutions.items():
        has_value = isinstance(text, str | int | float) and text != MASK
        if has_value and casefold_path((property_name, name)) not in no_echo_paths:
            known[name] = text
        else:
            missing.append(re.escape(f"${{{name}}}"))

    if not missing:
        return known, None
    return known, re.compile("|".join(missing))


def _parse_if_json(document: Any) -> Any:
    if not isinstance(document, str):
        return document
    return parse_json_document(document, document)
