"""Facts about a type's Cloud Control update handler that its registry schema does not state."""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any, TypeAlias

from driftwarden.core.property_paths import iter_fields
from driftwarden.resources.spec.warnings import UpdateWarning

Model: TypeAlias = dict[str, Any]
"""All properties of a resource, as a Cloud Control handler receives them."""


@dataclass(frozen=True, slots=True, kw_only=True)
class UpdateHandler:
    """Exceptions to the general rules of `remediation.write.cloud_control`.

    Paths are dotted, with `*` for any list index.

    Attributes:
        not_resent: Write-only paths that are left out, because sending them again has a side effect or
            conflicts with a value that AWS returns.
        kept_if: By path of a credential that AWS may not return, whether the service keeps it if an update
            leaves it out. The function gets the new model and the model that AWS returned.
        rejected_if_empty: Paths at which AWS returns an empty value that the schema allows but the service
            rejects.
        reset_values: By path, the value to send instead of a removal that the handler ignores.
        finalize_model: Changes the model in place so that the handler accepts it. Its second argument is the
            model that AWS returned.
        service_properties: Properties that the handler cannot update. The type's own `writes` send them.
        service_id: Builds the id for those writes from the Cloud Control identifier.
        unlisted_actions: IAM actions that the handler needs, but that its schema omits.
        may_reboot_for_tags: Whether even an update of only the tags can reboot the resource.
        evidence: Source of these facts.
    """

    not_resent: tuple[str, ...] = ()
    kept_if: Mapping[str, Callable[[Model, Mapping[str, Any]], bool]] = field(default_factory=dict)
    rejected_if_empty: tuple[str, ...] = ()
    reset_values: Mapping[str, Any] = field(default_factory=dict)
    finalize_model: Callable[[Model, Mapping[str, Any]], None] | None = None
    service_properties: tuple[str, ...] = ()
    service_id: str = "{id}"
    unlisted_actions: tuple[str, ...] = ()
    may_reboot_for_tags: bool = False
    evidence: str = ""


def warn_of_resent(paths: Iterable[str]) -> UpdateWarning:
    """Return the plan's warning that an update sends the template's values at these dotted paths."""
    return UpdateWarning(
        f"AWS does not return the current value of {', '.join(paths)}, so the update sends the template's "
        "value, which overwrites any manual change"
    )


def drop_fields(target: Model, *names: str) -> None:
    """Remove those of the named fields that an object has."""
    for name in names:
        target.pop(name, None)


def find_objects(value: Any, name: str) -> list[Model]:
    """Return the objects that are stored under the key `name`, at any depth."""
    return [item for key, item in iter_fields(value) if key == name and isinstance(item, dict)]
