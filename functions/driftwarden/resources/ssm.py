"""AWS Systems Manager."""

from __future__ import annotations

import json
from typing import Any, Final

from driftwarden.errors import UpdateFailed
from driftwarden.resources.caution import Caution, becomes
from driftwarden.resources.comparing import Kind
from driftwarden.resources.contexts import Reading, Update
from driftwarden.resources.convert import json_document, tag_map
from driftwarden.resources.sources import REPORTED
from driftwarden.resources.spec import Call, Prop, ResourceType, Tags, Write
from driftwarden.resources.tagged import arn_of, tags_by
from driftwarden.resources.together import NAMES, Batch

_ENCRYPTED: Final = "SecureString"
_PARAMETER = {"ResourceType": "Parameter", "ResourceId": "{id}"}


def _arn(reading: Reading) -> Any:
    return reading.fill(arn_of("ssm", f"parameter/{reading.id.lstrip('/')}"))


def _texts(policies: list[dict[str, Any]]) -> list[Any]:
    return [json_document(policy["PolicyText"]) for policy in policies if policy.get("PolicyText")]


def _value_known(update: Update) -> None:
    """Fail unless the plaintext value is known, since PutParameter always overwrites it.

    A SecureString is read encrypted, and writing that back would destroy the secret.
    """
    if _ENCRYPTED in (update.get("main.Type"), update.desired.get("Type")):
        raise UpdateFailed("the value of a SecureString is not read, and any update would overwrite it")
    if not update.desired.get("Value"):
        raise UpdateFailed("the baseline has no value for the parameter")


def _cleared(update: Update, request: dict[str, Any]) -> dict[str, Any]:
    """Send removed fields as empty, since omitted ones are kept. Send Type only if it drifted."""
    if "Type" not in update.drifted:
        request.pop("Type", None)
    empty = {"Description": "", "AllowedPattern": "", "Policies": _policies([])}
    return {name: value for name, value in empty.items() if name in update.drifted} | request


def _policies(value: Any) -> str:
    """Serialize policies as JSON. `[{}]` removes all policies."""
    found = json_document(value) or [{}]
    return json.dumps([json_document(policy) for policy in found])


_TAGS = Tags("AddTagsToResource", "RemoveTagsFromResource", _PARAMETER)
_PUT = Write(
    "PutParameter",
    {"Name": "{id}", "Overwrite": True},
    style="put",
    check=_value_known,
    complete=_cleared,
)

PARAMETER = ResourceType(
    name="AWS::SSM::Parameter",
    service="ssm",
    gone=("ParameterNotFound",),
    calls=(
        Call("GetParameter", {"Name": "{id}", "WithDecryption": False}, at="Parameter"),
        # A filtered DescribeParameters may return empty pages before the matching one.
        Call(
            "DescribeParameters",
            {"ParameterFilters": [{"Key": "Name", "Values": ["{id}"]}]},
            at="Parameters",
            into="described",
            pages=True,
        ),
        Call(
            "ListTagsForResource",
            {"ResourceType": "Parameter", "ResourceId": "{id}"},
            at="TagList",
            into="tags",
            absent=("InvalidResourceId", "ParameterNotFound"),
        ),
    ),
    batches=(
        Batch(
            "GetParameters",
            {"Names": NAMES, "WithDecryption": False},
            "Parameters",
            "Name",
            most=10,
            answers={"GetParameter": lambda item, _: {"Parameter": item}},
        ),
        Batch(
            "DescribeParameters",
            {"ParameterFilters": [{"Key": "Name", "Values": NAMES}], "MaxResults": 50},
            "Parameters",
            "Name",
            most=50,
            pages=True,
        ),
        tags_by("ListTagsForResource", _arn, "TagList"),
    ),
    properties={
        "AllowedPattern": Prop(at="described.0.AllowedPattern", empty="", write=_PUT),
        "DataType": Prop(write=_PUT),
        "Description": Prop(at="described.0.Description", empty="", write=_PUT),
        "Name": Prop(at="id"),
        "Policies": Prop(_texts, at="described.0.Policies", empty=[], write=_PUT, send=_policies),
        "Tags": Prop(tag_map, at="tags", write=_TAGS),
        "Tier": Prop(
            kind=Kind.CHOSEN,
            at="described.0.Tier",
            write=_PUT,
            warn=Caution("advanced parameters incur charges", becomes("Advanced")),
            refuse=Caution("an advanced parameter cannot become a standard one", becomes("Standard")),
            evidence=REPORTED,
        ),
        "Type": Prop(
            write=_PUT,
            refuse=Caution("the value of a SecureString is not read", lambda *both: _ENCRYPTED in both),
        ),
        "Value": Prop(write=_PUT, send=str),
    },
    writes=(_TAGS, _PUT),
)


DOCUMENT = ResourceType(
    name="AWS::SSM::Document",
    properties={
        "DocumentFormat": Prop(
            stores=lambda _: "JSON",
            evidence="GetDocument reference: returns the requested format, JSON by default",
        ),
    },
)


TYPES = (PARAMETER, DOCUMENT)
