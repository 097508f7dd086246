"""Declarations for properties that define other values indirectly, such as an OpenAPI definition.

A scan replaces them with the values that they define before it compares (see `scan/resource/expansion.py`).

For example, the `Body` of a REST API becomes its `Name` (a target) and its `DefinedMethods` (children).
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Protocol

from driftwarden.core.errors import ValueUnavailable
from driftwarden.core.model import Properties, PropertyPath, ResourceState
from driftwarden.resources.spec.controllers import Controller
from driftwarden.resources.spec.siblings import SiblingLookup

if TYPE_CHECKING:
    from driftwarden.resources.spec.children import Child, ChildRead
    from driftwarden.resources.spec.reads import Call


class ExpansionInput(Protocol):
    """The resource that is being expanded. `document_property` holds or locates the input."""

    record: ResourceState
    document_property: str
    region: str
    account: str
    stack: SiblingLookup

    def read_text(self) -> str:
        """Return the S3 object that `document_property` locates. Raises ValueUnavailable."""

    def read_document(self, substitutions: str = "") -> Mapping[str, Any]:
        """Return the inline or S3 document, parsed as JSON or YAML. Raises ValueUnavailable.

        `substitutions` names the property that supplies the `${name}` variables of an S3 document.
        """

    def add_gap(self, path: PropertyPath, reason: str) -> None:
        """Report a part as not compared. A gap at the name of a child collection skips its additions."""


@dataclass(frozen=True, slots=True, kw_only=True)
class DefinedChildren:
    """Child resources that a property defines. They are compared as a property that maps names to fields.

    Both sides contain the same selection of fields, so a field that is only live is an undeclared value.

    Attributes:
        resource_type: The type whose severity rules rate a child. Fields have the names of its properties.
        calls: The requests that `read` makes.
        read: Given the expected children by name, returns those of them that exist.
        advice: How to restore a child. Reverts do not write it.
        controlled_by: As in `Prop`.
        get_lasting_id: For a child that outlives its resource. Given the declared properties and a path,
            returns an id that the resource's successors share, or "". Findings and acceptances follow it.
    """

    resource_type: str
    calls: tuple[Call, ...]
    read: Callable[[ChildRead, Properties], Properties]
    advice: str
    controlled_by: Controller | None = None
    get_lasting_id: Callable[[Properties, PropertyPath], str] | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Expansion:
    """Replaces input properties with the values that they define.

    Attributes:
        document_properties: The alternative properties that hold or locate the input. A name that ends
            with `S3Location` locates an object.
        options: Further properties that `expand` consumes.
        expand: Returns properties and children. A part that cannot be determined is an unknown value.
            Raises ValueUnavailable if that applies to all of them.
        targets: The properties that the input can set. Unless declared, they are unknown if `expand` fails.
        children: The children that the input defines, by the first segment of their path.
        collections: The child collections whose additions cannot be recognized if `expand` fails.
    """

    document_properties: tuple[str, ...]
    options: tuple[str, ...] = ()
    expand: Callable[[ExpansionInput], Properties]
    targets: tuple[str, ...] = ()
    children: Mapping[str, DefinedChildren] = field(default_factory=dict)
    collections: tuple[str, ...] = ()

    @property
    def inputs(self) -> tuple[str, ...]:
        """The properties that the expansion replaces."""
        return (*self.document_properties, *self.options)

    @property
    def s3_properties(self) -> tuple[str, ...]:
        """The `document_properties` that locate an S3 object."""
        return tuple(name for name in self.document_properties if name.endswith("S3Location"))


def is_defined_in(name: str, identify: Callable[[Child], str]) -> Callable[[Child, ChildRead], bool]:
    """Build a `ChildCollection.is_implicit` for the children that are compared under the property `name`."""
    return lambda child, read: identify(child) in read.record.properties.get(name, ())


def expand_s3_object(target: str, *, substitutions: str = "") -> Expansion:
    """Declare that `<target>S3Location` locates the text of `target`.

    With `substitutions`, it is a JSON or YAML document, and that property supplies its `${name}` variables.
    """

    def expand(given: ExpansionInput) -> Properties:
        if substitutions:
            return {target: given.read_document(substitutions)}
        return {target: given.read_text()}

    return Expansion(document_properties=(f"{target}S3Location",), expand=expand, targets=(target,))


def parse_s3_location(location: Any) -> dict[str, str]:
    """Return the `Bucket`, `Key`, `Version` and `ETag` of a location object or an `s3://` URI.

    Raises:
        ValueUnavailable: The location has another form.
    """
    if isinstance(location, str) and location.startswith("s3://"):
        bucket, _, key = location.removeprefix("s3://").partition("/")
        location = {"Bucket": bucket, "Key": key}
    if not (isinstance(location, Mapping) and location.get("Bucket") and location.get("Key")):
        raise ValueUnavailable("the declared location does not name an S3 bucket and key")
    fields = {"ETag": location.get("Etag"), **location}
    return {name: str(fields.get(name) or "") for name in ("Bucket", "Key", "Version", "ETag")}
