"""Data classes that declare how a resource is updated. See `types.py` for paths and placeholders."""

from collections.abc import Callable, Collection, Mapping
from dataclasses import KW_ONLY, dataclass, field
from enum import Enum, auto
from typing import TYPE_CHECKING, Any

from driftwarden.core.model import ResourceState
from driftwarden.resources.spec.converters import tag_list
from driftwarden.resources.spec.protocols import CheckedUpdate, ResourceRead, ResourceUpdate
from driftwarden.resources.spec.siblings import SiblingLookup

if TYPE_CHECKING:
    from driftwarden.resources.spec.prop import Prop
    from driftwarden.resources.spec.reads import Call


def as_is(value: Any) -> Any:
    """Return the value unchanged."""
    return value


class RequestBody(Enum):
    """What the request of a `Write` contains besides its `params`."""

    DRIFTED_PROPERTIES = auto()
    """For APIs that keep omitted fields."""

    ALL_PROPERTIES = auto()
    """Properties without drift have their live values. For APIs that reset omitted or linked fields."""

    ALL_CONFIGURED_PROPERTIES = auto()
    """Like ALL_PROPERTIES, but without the unset ones. For APIs that overwrite everything."""

    ONE_PROPERTY_PER_REQUEST = auto()
    """A drifted value goes in its own field, or in the placeholders `{member}` and `{value}` of `params`."""

    PATCH_OPERATIONS = auto()
    """For API Gateway. `Prop.request_path` is a JSON pointer, and `unset=None` removes the value."""

    CUSTOM = auto()
    """Only what `finalize_request` adds. A start or stop operation needs nothing."""


@dataclass(frozen=True, slots=True, eq=False)
class Write:
    """An API operation that reverts properties, called only if one of them drifted.

    It sends the properties that name it as `write`. Used as a property's `remove`, it sends only `params`.

    Attributes:
        operation: API operation name.
        params: Parameters that identify the resource, as in `Call`.
        body: What the request contains besides `params`.
        request_path: Dotted request field that wraps the properties or patch operations.
        when: Condition for sending the request.
        check: Raises UpdateFailed if the request must not be sent. Like every check, it also runs before a
            Cloud Control update of the write's properties, and before a finding offers a revert.
        sent_by_handler: Whether the Cloud Control handler may send this request in any update, so that
            `check` applies to every property.
        finalize_request: Adds or removes dependent fields. An empty result is not sent.
        wait_until: After the request, the main call is polled until this returns true.
        wait_for: Replaces `wait_until` if the wait needs the request's response, which it is given.
        already_applied_codes: Error codes that mean the change is already in effect.
        service: boto3 service name, if it differs from the type's.
        action: IAM action, if it is not `prefix:operation`.
    """

    operation: str
    params: Mapping[str, Any] | Callable[[ResourceRead], Any] = field(default_factory=dict)
    _: KW_ONLY
    body: RequestBody = RequestBody.DRIFTED_PROPERTIES
    request_path: str = ""
    when: Callable[[CheckedUpdate], bool] | None = None
    check: Callable[[CheckedUpdate], None] | None = None
    sent_by_handler: bool = False
    finalize_request: Callable[[ResourceUpdate, dict[str, Any]], Mapping[str, Any]] | None = None
    wait_until: Callable[[ResourceUpdate], bool] | None = None
    wait_for: Callable[[ResourceUpdate, Any], None] | None = None
    already_applied_codes: tuple[str, ...] = ()
    service: str = ""
    action: str = ""

    @property
    def resends_unchanged(self) -> bool:
        """Whether `body` also has the properties that did not drift."""
        return self.body in (RequestBody.ALL_PROPERTIES, RequestBody.ALL_CONFIGURED_PROPERTIES)


@dataclass(frozen=True, slots=True, eq=False)
class TagWrite:
    """The tag and untag operations of a resource type.

    Only the difference is sent, removals first. AWS-managed keys (`aws:...`) are never changed.

    Attributes:
        tag: Operation that sets tags.
        untag: Operation that removes tags.
        params: Parameters that identify the resource in both operations.
        tags_path: Dotted request field for the tags to set. Defaults to `Tags`, in the API's casing.
        keys_path: Dotted request field for the keys to remove. Defaults to `TagKeys`, likewise.
        serialize_tags: Converts `[{Key, Value}]` to the request format.
        serialize_keys: Converts a list of keys to the request format.
        max_tags: The most tags that one request can set, if a resource can have more.
        check: Raises UpdateFailed if no request may be sent.
        actions: IAM actions of both operations, if they are not `prefix:operation`.
    """

    tag: str
    untag: str
    params: Mapping[str, Any] | Callable[[ResourceRead], Any]
    _: KW_ONLY
    tags_path: str = ""
    keys_path: str = ""
    serialize_tags: Callable[[Any], Any] = tag_list
    serialize_keys: Callable[[list[str]], Any] = as_is
    max_tags: int | None = None
    check: Callable[[CheckedUpdate], None] | None = None
    actions: tuple[str, str] | None = None


@dataclass(frozen=True, slots=True, eq=False)
class ListWrite:
    """The operations that add and remove elements of a list property.

    Only the difference is sent, additions first. Adjacent list writes send all their additions first.

    Attributes:
        add: Operation that adds elements. If equal to `remove`, one request carries all changes.
        remove: Operation that removes elements. If empty, extra live elements are kept.
        params: Parameters that identify the resource in both operations.
        key: Field that identifies an element. By default, whole elements are compared.
        add_path: Dotted request field for an added element. By default, its fields are sent directly.
        remove_path: Request field for a removed element or its key. Defaults to `key`, then `add_path`.
        cleared: The fields of an element that `add` keeps if omitted, with the value that clears each.
        batched: True to send all elements in one request, or the maximum number per request.
        check: Raises UpdateFailed if no request may be sent.
        already_removed_codes: Error codes that mean the element is already removed.
        limit_exceeded_code: Error code for a full list. An extra element or batch is then removed first, and
            added again if the addition still fails.
        wait_until: After each request, the main call is polled until this returns true.
    """

    add: str
    remove: str
    params: Mapping[str, Any] | Callable[[ResourceRead], Any]
    _: KW_ONLY
    key: str = ""
    add_path: str = ""
    remove_path: str = ""
    cleared: Mapping[str, Any] = field(default_factory=dict)
    batched: bool | int = False
    check: Callable[[CheckedUpdate], None] | None = None
    already_removed_codes: tuple[str, ...] = ()
    limit_exceeded_code: str = ""
    wait_until: Callable[[ResourceUpdate], bool] | None = None


@dataclass(frozen=True, slots=True, eq=False)
class CustomWrite:
    """A function that reverts properties with several dependent requests.

    Use `Write` for a single request.

    Attributes:
        run: Called if one of its properties drifted. Sends requests with `ResourceUpdate.call`.
        calls: Operations it may call: names, or `Write`s with only operation, service and action.
        reads: Read calls that it makes. They are added to the `update_read_calls` of its types.
        remove: Sends the removals, after `run` and the additions of adjacent list writes.
        check: Raises UpdateFailed if it must not run.
        can_unset: Whether it can also unset its properties.
        writes_all_properties: Whether it handles every property, including those without a `Prop`.
    """

    run: Callable[[ResourceUpdate], None]
    calls: tuple[Write | str, ...] = ()
    _: KW_ONLY
    reads: tuple[Call, ...] = ()
    remove: Callable[[ResourceUpdate], None] | None = None
    check: Callable[[CheckedUpdate], None] | None = None
    can_unset: bool = True
    writes_all_properties: bool = False


@dataclass(frozen=True, slots=True, eq=False)
class Recreation:
    """How to put back a deleted attachment. Only for types that hold no data.

    Attributes:
        writes: A `Write` sends its `params` and every declared property, by name or `Prop.request_path`.
        is_grant: Whether the attachment can allow access, so that it is restored only if it is selected. A
            policy that only denies never is a grant.
        requires: Returns the attachments of the stack without which AWS rejects a write to the resource.
        applies_to: Whether a resource can be put back, and is then found by the type's reader.
        new_id_warning: If AWS generates a new physical id, what that means for the stack, which keeps the old
            one. The plan and the result show it.
    """

    writes: tuple[Write | CustomWrite, ...]
    _: KW_ONLY
    is_grant: bool = True
    requires: Callable[[ResourceState, SiblingLookup], list[ResourceState]] = lambda *_: []
    applies_to: Callable[[ResourceState], bool] = lambda _: True
    new_id_warning: str = ""


type AnyWrite = Write | TagWrite | ListWrite | CustomWrite


def order_writes(listed: tuple[AnyWrite, ...], props: Collection[Prop]) -> tuple[AnyWrite, ...]:
    """Return all writes of a type: those `listed`, or else those that `props` name, in that order.

    A `Prop.remove` that is not listed follows the property's write.
    """
    writes = listed or [write for prop in props for write in prop.writes]

    ordered: list[AnyWrite] = []
    for write in writes:
        ordered.append(write)
        for prop in props:
            if prop.remove and prop.remove not in listed and write in prop.writes:
                ordered.append(prop.remove)
    return tuple(dict.fromkeys(ordered))
