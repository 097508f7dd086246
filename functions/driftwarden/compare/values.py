"""Decide whether two differently formatted values are equivalent."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from functools import cached_property
from typing import Any

from driftwarden.compare import names
from driftwarden.compare.canonical import arns, dns, graphql, scalars, text
from driftwarden.compare.canonical.bag import leftovers
from driftwarden.compare.canonical.document import parsed, parsed_yaml
from driftwarden.compare.canonical.policy import (
    ConditionKeys,
    Light,
    Unordered,
    is_policy,
    names_nothing,
    policy,
    statements,
)
from driftwarden.compare.canonical.tags import tags
from driftwarden.compare.context import Context
from driftwarden.compare.kms import same_key
from driftwarden.compare.principals import principal_aliases
from driftwarden.compare.rules import Place
from driftwarden.compare.why import rule
from driftwarden.frozen import dataclass
from driftwarden.model import ABSENT, UNKNOWN, Record, SecretText
from driftwarden.resources.comparing import Kind
from driftwarden.resources.convert import ip_protocol
from driftwarden.resources.network import network
from driftwarden.resources.tagging import is_tag_property

STORED: Mapping[Kind, Callable[[str], str]] = {
    Kind.CASELESS: str.lower,
    Kind.DNS_NAME: dns.dns_name,
    Kind.UNITS: text.units,
    Kind.ASSIGNMENTS: text.assignments,
    Kind.URL: text.url,
    Kind.CUSTOM_NAME: text.custom_name,
    Kind.PROTOCOL: ip_protocol,
    Kind.GRAPHQL: graphql.schema,
}
"""Normalizations that the service itself applies, so they cannot hide a real edit."""

SPELLED: Mapping[Kind, Callable[[str], str]] = {
    Kind.NETWORK: network,
    Kind.INSTANT: text.instant,
    Kind.SCHEDULE: text.schedule,
    Kind.PRINCIPAL: arns.account,
    Kind.PEM: text.pem,
    Kind.GRAPHQL: graphql.undescribed,
    Kind.BUCKET_PATH: text.bucket_path,
    Kind.RESOURCE: arns.plain,
}
"""Normalizations for template baselines only.

An observed baseline is already in AWS's format, so a format change there is a real edit.
"""


def is_empty(value: Any) -> bool:
    """Return whether the value is None, an empty mapping or an empty list."""
    return value is None or (isinstance(value, Mapping | list) and not value)


def is_off(block: Mapping[str, Any]) -> bool:
    """Return whether an object is disabled by an `Enabled`, `Status` or `State` field."""
    return has_switch_off(block) or any(
        key in names.STATUS and isinstance(value, str) and value.lower() in names.OFF
        for key, value in block.items()
    )


def has_switch_off(block: Mapping[str, Any]) -> bool:
    return any(names.SWITCH.search(key) and scalars.as_text(value) == "false" for key, value in block.items())


def does_nothing(place: Place, aws: Any) -> bool:
    """Return whether the value is a false flag, a disabled object or the IPv4 default.

    Services start returning such values when they launch a feature, so older observed baselines lack them.
    """
    if place.free or place.closed:
        return False
    if isinstance(aws, Mapping):
        said = {key: value for key, value in aws.items() if not is_empty(value) and value != ""}
        known = bool(said and place.shape.properties)
        return known and (is_off(said) or all(does_nothing(place.member(key), said[key]) for key in said))
    if isinstance(aws, str):
        return aws.lower() == "ipv4" and names.IP_VERSION.search(place.name) is not None
    usually_on = True in (place.default_in({}), place.shape.default)
    return aws is False and not usually_on and names.SWITCH.search(place.name) is None


def alike(state: Any, aws: Any) -> bool:
    """Compare canonical values recursively.

    UNKNOWN matches any present value, and the order of an `UnorderedList` is ignored.
    """
    if state is UNKNOWN or aws is UNKNOWN:
        return ABSENT not in (state, aws)
    if isinstance(state, Unordered) and isinstance(aws, Unordered):
        return leftovers(state, aws, alike) == ([], [])
    if isinstance(state, ConditionKeys) and state.lost_in(aws):
        return True
    if isinstance(state, Mapping) and isinstance(aws, Mapping):
        keys = {**state, **aws}
        return all(alike(state.get(key, ABSENT), aws.get(key, ABSENT)) for key in keys)
    if isinstance(state, list) and isinstance(aws, list):
        return len(state) == len(aws) and all(map(alike, state, aws))
    return bool(state == aws)


@rule
def _is_masked(place: Place, aws: str) -> bool:
    """AWS returns asterisks in place of this credential."""
    return text.masked(aws) and names.CREDENTIAL.search(str(place.path[-1])) is not None


@rule
def _is_stored_alike(place: Place, state: str, aws: str) -> bool:
    """The service normalizes both values to the same stored form."""
    meaning = place.meaning
    form = STORED.get(meaning) if meaning is not None else None
    if form is not None and form(state) == form(aws):
        return True
    if place.caseless and state.lower() == aws.lower():
        return True
    return scalars.same_by_type(state, aws, place.shape.kinds)


@dataclass(frozen=True, kw_only=True)
class Values:
    """Compares the scalars, tags and documents of one resource."""

    subject: Record
    context: Context
    observed: bool

    @cached_property
    def aliases(self) -> dict[str, str]:
        return principal_aliases(self.context)

    @property
    def _itself(self) -> re.Pattern[str] | None:
        """Pattern for a REST API's `execute-api` ARN prefix. None for other resource types."""
        if self.subject.resource_type != "AWS::ApiGateway::RestApi":
            return None
        return re.compile(rf"^arn:aws[\w-]*:execute-api:{self._here}:{re.escape(self.subject.physical_id)}/")

    @property
    def _owner(self) -> re.Pattern[str]:
        """Pattern for the compared resource's ARN."""
        return re.compile(
            rf"arn:aws[\w-]*:[\w-]+:{self._here}:(.+[:/])?{re.escape(self.subject.physical_id)}"
        )

    @property
    def _here(self) -> str:
        """Regular expression for the `region:account` part of an ARN."""
        return f"{re.escape(self.context.region)}:{self.context.account_id or r'[0-9]+'}"

    def same(self, place: Place, state: Any, aws: Any) -> bool:
        """Return whether two scalars or tag sets are equivalent. Does not recurse into other containers."""
        if isinstance(state, SecretText):
            return self._same_secret(place, "".join(state), aws)
        if self._same_tags(place, state, aws):
            return True
        if place.literal or isinstance(state, Mapping | list) or isinstance(aws, Mapping | list):
            return False
        left, right = scalars.as_text(state), scalars.as_text(aws)
        return left == right or scalars.is_written_out(state, aws) or self._same_texts(place, left, right)

    @rule
    def _same_secret(self, place: Place, state: str, aws: Any) -> bool:
        """The live value is the stored or masked form of the resolved secret."""
        documents = self.documents(place, state, aws)
        if documents is not None and alike(*documents):
            return True
        right = scalars.as_text(aws)
        if place.literal or not isinstance(right, str):
            return False
        stored = not place.free and _is_stored_alike(place, state, right)
        return state == right or stored or (not self.observed and _is_masked(place, right))

    def is_tags(self, place: Place) -> bool:
        """Return whether the property is a collection of tags."""
        return place.is_list and (is_tag_property(place.name) or place.path == (place.rules.tag_property,))

    def are_tags(self, place: Place, *sides: Any) -> bool:
        """Return whether all values are tag collections rather than conditions on tags."""
        return self.is_tags(place) and None not in map(tags, sides)

    def no_tags(self, place: Place, value: Any) -> bool:
        """Return whether the value is a tag collection without user-defined tags."""
        return self.is_tags(place) and tags(value) == {}

    def policies(self, state: Any, aws: Any) -> tuple[dict[str, Any], dict[str, Any]] | None:
        """Return both values in canonical form, or None unless both are IAM policies."""
        if not (is_policy(state) and is_policy(aws)):
            return None
        plain = policy(state), policy(aws)
        if alike(*plain):
            return plain
        unnamed = not any(statement.get("Sid") for statement in statements(state))
        light = Light(
            aliases=self.aliases,
            itself=self._itself,
            owner=self._owner if any(map(names_nothing, statements(state))) else None,
            unnumber=unnamed and not self.observed,
        )
        return policy(state, light), policy(aws, light)

    @rule
    def _same_tags(self, place: Place, state: Any, aws: Any) -> bool:
        """The tags are equal, ignoring order, format and AWS-generated tags."""
        if not self.is_tags(place):
            return False
        left, right = tags(state), tags(aws)
        return left is not None and right is not None and alike(left, right)

    def documents(self, place: Place, state: Any, aws: Any) -> tuple[Any, Any] | None:
        """Parse both values as documents when at least one is a string.

        YAML is tried only if the other value is JSON or an object. Returns None if the values are not
        documents or must match verbatim.
        """
        texts = isinstance(state, str) + isinstance(aws, str)
        itself = place.opaque and not place.object_or_text
        if not texts or (place.free and not place.document) or (texts > 1 and itself):
            return None
        left, right = parsed(state), parsed(aws)
        if place.document and isinstance(left, str) != isinstance(right, str):
            left, right = (parsed_yaml(one) if isinstance(one, str) else one for one in (left, right))
        for kind in (Mapping, list):
            if isinstance(left, kind) and isinstance(right, kind):
                return left, right
        return None

    def _same_texts(self, place: Place, state: Any, aws: Any) -> bool:
        if not (isinstance(state, str) and isinstance(aws, str)):
            return False
        if not self.observed and (_is_masked(place, aws) or text.is_lost(state, aws)):
            return True
        if place.free:
            return False
        return (
            _is_stored_alike(place, state, aws)
            or self._is_upgraded(place, state, aws)
            or (not self.observed and self._is_spelled_otherwise(place, state, aws))
        )

    @rule
    def _is_upgraded(self, place: Place, state: str, aws: str) -> bool:
        """AWS applied an automatic minor version upgrade."""
        chosen = "AutoMinorVersionUpgrade"
        return (
            place.versioned
            and chosen in place.rules.root.properties
            and str(self.subject.baseline.get(chosen)).lower() != "false"
            and text.is_later_minor(state, aws)
        )

    @rule
    def _is_spelled_otherwise(self, place: Place, state: str, aws: str) -> bool:
        """AWS returns the declared value in an equivalent format."""
        if place.versioned and text.version_covers(state, aws):
            return True
        # A case difference in a create-only property cannot be a later edit.
        settled = place.create_only or aws.lower() in names.SWITCHED
        if state.lower() == aws.lower() and settled and not place.opaque:
            return True
        if place.shape.caseless and scalars.word(state) == scalars.word(aws):
            return True
        meaning = place.meaning
        return meaning is not None and self._same_meaning(meaning, state, aws)

    def _same_meaning(self, meaning: Kind, state: str, aws: str) -> bool:
        if meaning in SPELLED and SPELLED[meaning](state) == SPELLED[meaning](aws):
            return True
        if meaning is Kind.SERVICE_ROLE:
            return ":role/aws-service-role/" in aws
        if meaning is Kind.CHOSEN:
            return state.upper() in names.CHOICES
        return meaning is Kind.RESOURCE and (
            arns.same_resource(state, aws, self.context.region, self.context.account_id)
            or same_key(state, aws, self.context)
        )
