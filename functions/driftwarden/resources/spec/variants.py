"""Declare a property that only some kinds of a resource use, such as the issuer of a JWT authorizer.

For another kind, AWS may return a stale value or a default, which is not read. If a template declares the
property for such a kind, AWS either stores it, and then it is compared, or discards it, which is no drift.
"""

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from typing import Any

from driftwarden.core.model import ABSENT
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.writes import as_is


@dataclass(frozen=True, slots=True)
class KindProperty:
    """The property that says of which kind a resource is.

    Attributes:
        name: The property, such as `AuthorizerType`.
        kinds: All of its values.
        to_api_name: Converts a property's name to its field in the main response.
    """

    name: str
    kinds: Collection[str]
    to_api_name: Callable[[str], str] = as_is

    def build_prop(self, name: str, *used_by: str, omitted: Any = ABSENT, **options: Any) -> Prop:
        """Build the `Prop` of a property that only the kinds `used_by` use.

        `omitted` is the value to report if the response of such a kind lacks it. `options` are as in `Prop`.
        """
        other_kinds = {kind.lower() for kind in self.kinds if kind not in used_by}

        def is_unused(template: Mapping[str, Any]) -> bool:
            return self.name not in template or str(template[self.name]).lower() in other_kinds

        def read(context: ResourceRead) -> Any:
            path = f"main.{self.to_api_name(name)}"
            if context.get(f"main.{self.to_api_name(self.name)}") in used_by:
                return context.get(path, omitted)
            template = context.record.properties
            if name in template and is_unused(template):
                return context.get(path)
            return ABSENT

        return Prop(read=read, ignored_if=is_unused, serialize=as_is, **options)
