"""Apply recorded substitutions to documents that contain `${name}` variables.

For example, a state machine's `DefinitionSubstitutions` supply the variables of its `DefinitionString`. AWS
returns only the substituted definition, so that is the expected value.
"""

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any, Final

from driftwarden.core.model import ABSENT, Properties, ResourceState
from driftwarden.core.property_paths import overlaps
from driftwarden.core.unknown_values import has_unknown_or_masked
from driftwarden.properties.canonical.document import apply_substitutions, parse_with_placeholders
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
        document = properties.get(name, ABSENT)
        if get_ignoring_case(record.properties, property_name) is ABSENT or document is ABSENT:
            continue

        known, missing = _split_substitutions(record, property_name)
        has_secrets = missing is not None or any(REFERENCE_PREFIX in str(text) for text in known.values())
        if has_secrets:
            # Some texts are valid JSON only after their variables are replaced, so parse twice.
            substituted = apply_substitutions(_parse_if_json(document), known)
            values[name] = _parse_if_json(substituted)
        else:
            values[name] = apply_substitutions(document, known)
        # Observed properties were read from AWS, so only parts copied from the template still have variables.
        is_observed = properties is record.cdkd_capture and not overlaps((name,), record.template_paths)
        if missing is not None and not is_observed:
            missing_variables[name] = missing
    if not values:
        return SubstitutedProperties(values=properties)
    return SubstitutedProperties(
        values={**properties, **values}, documents=frozenset(values), missing_variables=missing_variables
    )


def substitute_and_parse(
    record: ResourceState, property_name: str, text: str, parse: Callable[[str], Any]
) -> Any:
    """Parse a definition file with the variables that the property `property_name` supplies.

    CloudFormation replaces the variables before it parses the file, so `Seconds: ${Delay}` is a number
    (`DefinitionProcessor` in the Step Functions resource provider). A variable whose value is unknown, secret
    or a dynamic reference stays in the result, for `substitute_documents` to replace.
    """
    known, _ = _split_substitutions(record, property_name)
    plain = {name: value for name, value in known.items() if not has_unknown_or_masked(value)}
    return parse_with_placeholders(apply_substitutions(text, plain), parse)


def _split_substitutions(
    record: ResourceState, property_name: str
) -> tuple[dict[str, Any], re.Pattern[str] | None]:
    """Return the known values by name, and a pattern for the variables without one."""
    substitutions = get_ignoring_case(record.properties, property_name)
    no_echo_paths = {casefold_path(leaf) for leaf in record.no_echo_leaves}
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
