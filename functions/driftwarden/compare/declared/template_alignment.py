"""Match a template's names, formats and paths with those of the properties that cdkd captured."""

from collections.abc import Mapping
from typing import Any

from driftwarden.core.model import ABSENT, Properties, PropertyPath, ResourceState
from driftwarden.properties.canonical.document import try_parse_json
from driftwarden.properties.rules.properties import get_root_context
from driftwarden.resources.registry import get_declaration


def align_template(record: ResourceState, template: Properties, capture: Properties) -> dict[str, Any]:
    """Return the template with its implied values, in the format and with the names of the capture.

    A finding then keeps its path when a deploy turns it from drift into a template mismatch.

    For example, a policy in JSON text becomes an object if it was captured as one. Implied values are
    defaults that count as declared.

    Args:
        record: The resource's state.
        template: Template properties.
        capture: Properties that cdkd read from AWS after the deploy.
    """
    spec = get_declaration(record.resource_type)
    alternates = get_root_context(record.resource_type).rules.alternate_names
    aligned: dict[str, Any] = {}
    if spec:
        aligned.update(spec.implied)

    for declared_name, value in template.items():
        name = declared_name
        alternate = alternates.get(declared_name, "")
        if name not in capture and isinstance(capture.get(alternate), Mapping):
            name = alternate
        aligned[name] = value
        if isinstance(capture.get(name), Mapping):
            aligned[name] = try_parse_json(value)

        # The conversions describe cdkd's own readers, so they do not apply to Cloud Control.
        if not spec or record.provisioned_by == "cc-api":
            continue
        convert = spec.to_capture_format.get(name)
        if convert and isinstance(aligned[name], Mapping | list) and name in capture:
            aligned[name] = convert(aligned[name], capture[name])
    return aligned


def locate_in_both(path: PropertyPath, template: Any, capture: Any) -> PropertyPath:
    """Return the longest prefix of `path` at which the template's value can replace the captured one.

    It ends where either side is not an object, or where a nested key is missing from both or differs in case.
    For example, `Policy.Statement` becomes `Policy` if the template has JSON text there.

    Args:
        path: Property path of a difference.
        template: Template properties.
        capture: Properties that cdkd read from AWS after the deploy.
    """
    for depth, step in enumerate(path):
        if not (isinstance(template, Mapping) and isinstance(capture, Mapping)):
            return path[:depth]
        spellings = {name for name in (*template, *capture) if name.lower() == str(step).lower()}
        if depth and spellings != {step}:
            return path[:depth]
        template = template.get(step, ABSENT)
        capture = capture.get(step, ABSENT)
    return path
