"""Keep the values of a local template's NoEcho parameters out of all output."""

from collections.abc import Mapping
from typing import Any

from driftwarden.core.unknown_values import has_unknown
from driftwarden.secrets.by_value.redact import Redactor
from driftwarden.state.template.parser import Template, has_no_echo
from driftwarden.state.template.unknowns import CLOUDFORMATION_MASK


def register_no_echo(template: Template | None, values: Mapping[str, Any], redactor: Redactor) -> None:
    """Add the default and the given value of each NoEcho parameter to the redactor."""
    if template is None:
        return
    for name, declaration in template.parameters.items():
        if not has_no_echo(declaration):
            continue
        for value in (declaration.get("Default"), values.get(name)):
            if isinstance(value, str | int) and value != CLOUDFORMATION_MASK and not has_unknown(value):
                redactor.add_no_echo(str(value))
