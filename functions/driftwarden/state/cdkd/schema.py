"""Parser for versions 1 to 19 of cdkd's state format.

The models are only used for reading. Writes modify the parsed JSON document, which preserves unknown fields.
`fields.py` says why the models omit the other fields.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Annotated, Any, Final, Literal, TypeAlias, TypeVar

import orjson
from pydantic import (
    BaseModel,
    ConfigDict,
    Field,
    ValidationError,
    ValidatorFunctionWrapHandler,
    WrapValidator,
)
from pydantic.alias_generators import to_camel

from driftwarden.core.errors import StateError, StateUnreadable
from driftwarden.core.formatting.names import format_s3_uri, format_stack_name, format_untrusted, join_names
from driftwarden.core.grouping import group_by
from driftwarden.core.model import (
    REGION_PATTERN,
    RETAIN_POLICIES,
    CaptureNotes,
    NotComparedCause,
    Provenance,
    ResourceState,
    StackState,
    UnreadableRow,
)
from driftwarden.core.public_ids import SUBSCRIPTION_TYPE, to_public_id, to_public_path
from driftwarden.core.stacks import SourceKind, StackRef, StateOrigin
from driftwarden.resources.spec.sdk_calls import get_lookup_type
from driftwarden.secrets.output.declaration_hashes import hash_value

NEWEST_VERSION: Final = 19

UNKNOWN_REGION: Final = "unknown"
"""Placeholder in `foreign_regions` for a region that malformed or unreadable state does not reveal."""

RESOURCES_MAP: Final = "(resources map)"
"""The logical id under which a `resources` value that is not an object is reported."""

_REPAIR_HINT: Final = "Restore an earlier version of the object from the S3 version history."

_MAX_PLAUSIBLE_VERSION: Final = 1000
"""Larger numbers are not echoed in messages, because they could be arbitrary data."""

_MAX_NAMES: Final = 5

T = TypeVar("T")


def _default_to(default: Any) -> WrapValidator:
    """Return a validator that replaces an invalid value with `default`."""

    def validate_or_default(value: Any, validate: ValidatorFunctionWrapHandler) -> Any:
        try:
            return validate(value)
        except ValidationError:
            return default

    return WrapValidator(validate_or_default)


Lenient: TypeAlias = Annotated[T | None, _default_to(None)]
"""A field that is None if it is invalid, so that the rest of the state stays readable."""
Segment: TypeAlias = str | Annotated[int, Field(ge=0)]
LeafPath: TypeAlias = Annotated[list[Segment], Field(min_length=1)]
Names: TypeAlias = Lenient[list[Lenient[str]]]


class StateModel(BaseModel):
    """Base model for state: camelCase keys, strict types, unknown fields preserved."""

    model_config = ConfigDict(
        extra="allow", frozen=True, strict=True, alias_generator=to_camel, defer_build=True
    )


class ProvenanceEntry(StateModel):
    """One value of `referenceProvenance`."""

    region: Lenient[Annotated[str, Field(pattern=f"^{REGION_PATTERN}$")]] = None
    versions: Lenient[list[str]] = None
    trimmed_at: Lenient[dict[str, Lenient[Literal["lead", "trail", "both"]]]] = None

    def to_provenance(self, token: str, properties: Mapping[str, Any]) -> Provenance:
        trims: dict[tuple[str, ...], str] = {}
        if self.trimmed_at:
            trims = dict.fromkeys(_iter_uses(token, properties, ()), "")
            for pointer, end in self.trimmed_at.items():
                match [step.replace("~1", "/").replace("~0", "~") for step in pointer.split("/")]:
                    case ["", "properties" | "observedProperties", *path] if end:
                        trims[tuple(path)] = end
        return Provenance(self.region or "", tuple(self.versions or ()), tuple(trims.items()))


def _iter_uses(token: str, value: Any, path: tuple[str, ...]) -> Iterator[tuple[str, ...]]:
    if isinstance(value, str) and token in value:
        yield path
    elif isinstance(value, Mapping):
        for key, item in value.items():
            yield from _iter_uses(token, item, (*path, key))
    elif isinstance(value, list):
        for index, item in enumerate(value):
            yield from _iter_uses(token, item, (*path, str(index)))


def _to_names(*lists: list[str | None] | None) -> tuple[str, ...]:
    return tuple(name for names in lists for name in names or () if name)


class ResourceRow(StateModel):
    """One entry of `resources`. A missing `physicalId` is reported later, when the resource is read."""

    physical_id: str | None = None
    resource_type: Annotated[str, Field(min_length=1)]
    properties: dict[str, Any]
    observed_properties: dict[str, Any] | None = None
    attributes: Lenient[dict[str, Any]] = None
    provisioned_by: Lenient[str] = None
    observed_baseline_refused: Any = None
    no_echo_leaves: Lenient[list[LeafPath]] = None
    no_echo_value_macs: Lenient[dict[str, Any]] = None
    dependencies: Lenient[list[str]] = None
    deletion_policy: Lenient[str] = None
    construct_path: Lenient[str] = None
    reference_provenance: Lenient[dict[str, Lenient[ProvenanceEntry]]] = None
    unsettled_properties: Names = None
    unsettled_replaced_keys: Names = None
    observed_capture_missed: Any = None
    cc_unset_keys_at_capture: Names = None
    unread_keys_at_capture: Names = None
    accepted_removed_keys: Names = None
    undeclared_written_keys: Names = None
    cc_removal_shown_keys: Names = None
    sdk_removal_shown_keys: Names = None
    sent_unshown_keys: Names = None

    def to_resource_state(self, logical_id: str, stack_instance_id: str) -> ResourceState:
        return ResourceState(
            logical_id=logical_id,
            resource_type=self.resource_type,
            physical_id=self.physical_id or "",
            properties=self.properties,
            cdkd_capture=self.observed_properties,
            attributes=self.attributes or {},
            provisioned_by=self.provisioned_by or "sdk",
            baseline_refused=self.observed_baseline_refused is True,
            no_echo_leaves=tuple(tuple(leaf) for leaf in self.no_echo_leaves or ()),
            no_echo_macs=self.no_echo_value_macs,
            dependencies=tuple(self.dependencies or ()),
            is_retained=self.deletion_policy in RETAIN_POLICIES,
            construct_path=to_public_path(self.construct_path or "", logical_id),
            provenance={
                token: entry.to_provenance(token, self.properties)
                for token, entry in (self.reference_provenance or {}).items()
                if entry
            },
            unsettled=_to_names(self.unsettled_properties),
            capture_notes=self._build_capture_notes(),
            stack_instance_id=stack_instance_id,
        )

    def _build_capture_notes(self) -> CaptureNotes:
        unset = None
        if self.cc_unset_keys_at_capture is not None:
            unset = _to_names(self.cc_unset_keys_at_capture)
        removed = _to_names(self.cc_removal_shown_keys, self.sdk_removal_shown_keys)
        unsettled = _to_names(self.unsettled_properties)
        return CaptureNotes(
            is_missed=self.observed_capture_missed is True and self.observed_properties is None,
            unset=unset,
            uncaptured=_to_names(self.unread_keys_at_capture, self.accepted_removed_keys),
            written_by_others=_to_names(self.undeclared_written_keys),
            removed=tuple(name for name in removed if name not in self.properties),
            unshown=_to_names(self.sent_unshown_keys),
            # An older cdkd clears only `unsettledProperties`.
            replaced=tuple(name for name in _to_names(self.unsettled_replaced_keys) if name in unsettled),
        )


class LeftoverEntry(StateModel):
    """One entry of `supersededResources` or `orphans`."""

    logical_id: str
    state: ResourceRow


LeftoverEntries: TypeAlias = Annotated[list[Lenient[LeftoverEntry]] | None, _default_to([None])]
"""An invalid list counts as one malformed entry."""


class CrossStackRead(StateModel):
    """One entry of `imports` or `outputReads`."""

    source_region: str | None = None


CrossStackReads: TypeAlias = Annotated[list[Lenient[CrossStackRead]] | None, _default_to([None])]
"""An invalid list counts as one malformed entry, so that it gives `UNKNOWN_REGION` instead of no region."""


class StackBody(StateModel):
    """The top level of a state document. Entries of `resources` are validated separately."""

    region: Any = None
    resources: Any = None
    imports: CrossStackReads = None
    output_reads: CrossStackReads = None
    parent_stack: Lenient[str] = None
    parent_region: Lenient[str] = None
    stack_instance_id: Lenient[str] = None
    pending_moves_out: Any = None
    destroy_unsettled: Any = None
    superseded_resources: LeftoverEntries = None
    orphans: LeftoverEntries = None

    @property
    def leftover_entries(self) -> list[LeftoverEntry | None]:
        """The resources that cdkd keeps outside `resources`. A malformed entry is None."""
        return [*(self.superseded_resources or ()), *(self.orphans or ())]

    def get_source_regions(self) -> frozenset[str]:
        """Return the regions from which the stack reads outputs or exports."""
        reads = [*(self.imports or ()), *(self.output_reads or ())]
        regions = set()
        for read in reads:
            if read is None:  # The entry is malformed.
                regions.add(UNKNOWN_REGION)
            elif read.source_region:
                regions.add(read.source_region)
        return frozenset(regions)

    def get_parent(self, region: str) -> StackRef | None:
        """Return the parent stack, if any. `region` is the default for a missing `parentRegion`."""
        if not self.parent_stack:
            return None
        return StackRef(self.parent_stack, self.parent_region or region, SourceKind.CDKD)


def decode_document(body: bytes, ref: StackRef, origin: StateOrigin) -> dict[str, Any]:
    """Decode a state file. Raises StateUnreadable for invalid JSON or an unsupported version."""
    subject = f"The state of stack {format_stack_name(ref)} in {format_s3_uri(origin.bucket, origin.key)}"
    try:
        document = orjson.loads(body)
    except orjson.JSONDecodeError as error:
        raise StateUnreadable(
            f"{subject} is not readable JSON ({format_untrusted(error)}). {_REPAIR_HINT}"
        ) from error
    if not isinstance(document, dict):
        raise StateUnreadable(f"{subject} is not a JSON object. {_REPAIR_HINT}")
    _check_version(document.get("version", 1), document.get("minReaderVersion"), subject)
    return document


def read_document(document: Mapping[str, Any], ref: StackRef, origin: StateOrigin) -> StackState:
    """Convert a decoded state document to a StackState.

    Args:
        document: The parsed `state.json`.
        ref: The stack's name and region.
        origin: The S3 object that the document was read from.

    Returns:
        The state. Resources that cannot be parsed are listed in `unreadable`.
    """
    body = StackBody.model_validate(document)
    records, unreadable = _parse_resources(body.resources, body.stack_instance_id or "")
    if body.stack_instance_id:
        origin = replace(origin, instance_hash=hash_value(body.stack_instance_id))
    version = document.get("version", 1)
    leftovers = tuple(_iter_leftovers(body))
    return StackState(
        ref=ref,
        version=version,
        records=records,
        origin=origin,
        unreadable=unreadable,
        leftovers=leftovers,
        parent=body.get_parent(ref.region),
        foreign_regions=body.get_source_regions() - {ref.region},
        warnings=(*_iter_warnings(body, ref, version), *_iter_coverage_warnings(records, leftovers)),
    )


def list_newer_types(body: bytes) -> frozenset[str] | None:
    """Return the types of all resources in a state that is only too new. None if one is unknown."""
    try:
        document = orjson.loads(body)
        stack = StackBody.model_validate(document)
    except ValueError:
        return None
    version = document.get("version")
    if type(version) is not int or not NEWEST_VERSION < version < _MAX_PLAUSIBLE_VERSION:
        return None
    records, unreadable = _parse_resources(stack.resources, "")
    types = {get_lookup_type(record) for record in (*records.values(), *_iter_leftovers(stack))}
    types |= {row.resource_type for row in unreadable}
    # Only its properties show what a custom resource calls.
    is_unclear = any(row.resource_type.startswith("Custom::") for row in unreadable)
    if "" in types or is_unclear or None in stack.leftover_entries:
        return None
    return frozenset(types)


def _iter_leftovers(body: StackBody) -> Iterator[ResourceState]:
    """Number the ids, because the resource that replaced a leftover has the same one."""
    for number, entry in enumerate(filter(None, body.leftover_entries), 1):
        logical_id = to_public_id(entry.logical_id, entry.state.resource_type)
        yield entry.state.to_resource_state(f"{logical_id} (copy {number})", "")


def check_version_writable(state: StackState) -> None:
    """Raise StateError for a state that is readable only because of its `minReaderVersion`."""
    if state.version > NEWEST_VERSION:
        raise StateError(
            f"The state of stack {format_stack_name(state.ref)} is newer than version {NEWEST_VERSION}, so "
            "it was not written. Install a newer Driftwarden, or use cdkd. `driftwarden accept` and "
            "`ignore` do not write the state."
        )


def _check_version(version: Any, min_reader_version: Any, subject: str) -> None:
    """Accept a known version, or a newer one whose `minReaderVersion` is known. Raises StateUnreadable."""
    needed = version
    if type(version) is int and version > NEWEST_VERSION:
        needed = min_reader_version
    if type(needed) is int and 1 <= needed <= NEWEST_VERSION:
        return
    if type(version) is int and abs(version) < _MAX_PLAUSIBLE_VERSION:
        raise StateUnreadable(
            f"{subject} has version {version}, but Driftwarden is too old for it: it reads versions "
            f"1 to {NEWEST_VERSION}. Upgrade Driftwarden."
        )
    raise StateUnreadable(
        f"{subject} has an invalid version field; Driftwarden reads versions 1 to {NEWEST_VERSION}. "
        f"{_REPAIR_HINT}"
    )


def _iter_warnings(body: StackBody, ref: StackRef, version: int) -> Iterator[str]:
    if body.region not in (None, ref.region):
        yield (
            "The region in the state file differs from the one in its S3 key; the region of the key was used."
        )
    if version > NEWEST_VERSION:
        yield f"The state is newer than version {NEWEST_VERSION}, so it is read-only. Upgrade Driftwarden."
    if body.pending_moves_out:
        yield "`cdkd refactor` did not finish, so another stack may now deploy some resources. Run it again."
    if body.destroy_unsettled:
        yield "cdkd did not finish deleting resources, so it may have deleted those that are missing."


def _iter_coverage_warnings(
    records: Mapping[str, ResourceState], leftovers: Sequence[ResourceState]
) -> Iterator[str]:
    if missed := [name for name, record in records.items() if record.capture_notes.is_missed]:
        yield (
            f"cdkd failed to record the live values of {join_names(missed, _MAX_NAMES)}, so the template is "
            "compared instead. To record them, deploy again or run `cdkd state refresh-observed`."
        )
    if leftovers:
        names = join_names([record.logical_id for record in leftovers], _MAX_NAMES)
        yield f"Not compared, because cdkd keeps them only after a replacement or a rollback: {names}."


def _parse_resources(
    resources: Any, instance_id: str
) -> tuple[dict[str, ResourceState], tuple[UnreadableRow, ...]]:
    if not isinstance(resources, dict):
        row = UnreadableRow(
            logical_id=RESOURCES_MAP,
            resource_type="",
            cause=NotComparedCause.UNREADABLE_MAP,
            reason="the record's resources value is not an object",
        )
        return {}, (row,)
    records: dict[str, ResourceState] = {}
    unreadable: list[UnreadableRow] = []
    by_id = group_by(resources, lambda name: _get_public_id(name, resources[name]))
    for logical_id, (real_id, *others) in by_id.items():
        row = resources[real_id]
        if others:
            unreadable.append(_build_shared_id_row(logical_id))
            continue
        try:
            records[logical_id] = ResourceRow.model_validate(row).to_resource_state(logical_id, instance_id)
        except ValidationError as error:
            unreadable.append(_build_unreadable_row(logical_id, row, error))
    return records, tuple(unreadable)


def _get_public_id(real_id: str, row: Any) -> str:
    return to_public_id(real_id, isinstance(row, dict) and row.get("resourceType"))


def _build_shared_id_row(logical_id: str) -> UnreadableRow:
    return UnreadableRow(
        logical_id=logical_id,
        resource_type=SUBSCRIPTION_TYPE,
        cause=NotComparedCause.UNREADABLE_RECORD,
        reason="several SNS subscriptions have this id once their URLs are hidden. Rename one of them",
    )


def _build_unreadable_row(logical_id: str, row: Any, error: ValidationError) -> UnreadableRow:
    resource_type = ""
    if isinstance(row, dict) and isinstance(row.get("resourceType"), str):
        resource_type = row["resourceType"]
    return UnreadableRow(
        logical_id=logical_id,
        resource_type=resource_type,
        cause=NotComparedCause.UNREADABLE_RECORD,
        reason=_describe_error(error),
    )


def _describe_error(error: ValidationError) -> str:
    problem = error.errors(include_input=False, include_context=False, include_url=False)[0]
    if not problem["loc"]:
        return "the row is not an object"
    name = problem["loc"][0]
    if problem["type"] in {"missing", "string_too_short"}:
        return f"the row has no {name}"
    if problem["type"] == "string_type":
        return f"the row's {name} is not text"
    return f"the row's {name} is not an object"


def get_legacy_region(document: Mapping[str, Any]) -> str:
    """Return the document's region, or an empty string if invalid, so that messages never echo it."""
    region = document.get("region")
    if isinstance(region, str) and re.fullmatch(REGION_PATTERN, region):
        return region
    return ""
