"""Amazon GuardDuty."""

from typing import Final

from driftwarden.core.keyed_lists import index_by
from driftwarden.core.model import ABSENT, Properties
from driftwarden.resources.spec.children import (
    Child,
    ChildCollection,
    ChildRead,
    DeclaredBy,
    ParentType,
    Removal,
    list_call,
)
from driftwarden.resources.spec.citations import LIVE_REVERT, UNDOCUMENTED
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.controllers import accept_new_options
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.tagging_api import build_arn_template
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import Model, UpdateHandler, drop_fields
from driftwarden.resources.spec.writes import Write

_DETECTOR: Final = {"DetectorId": "{id}"}
_GET_ADMINISTRATOR = Call("GetAdministratorAccount", _DETECTOR, result_path="Administrator")


def _hides_nothing(child: Child) -> bool:
    """Match a saved search, or a list that is being deleted."""
    return child.get("Action") == "NOOP" or child.get("Status") in ("DELETE_PENDING", "DELETED")


def _is_member(read: ChildRead) -> bool:
    """A member account lists its administrator's items and cannot add any (ListIPSets reference)."""
    administrator = dict(read.fetch(_GET_ADMINISTRATOR))
    is_enabled = str(administrator.get("RelationshipStatus")).lower() == "enabled"
    return is_enabled and administrator.get("AccountId") != read.account


def _build_collection(name: str, kind: str, key: str, effect: str) -> ChildCollection:
    """Declare what hides findings. `kind` is its name in operations, and `key` identifies an item."""
    listing = list_call(f"List{kind}s", _DETECTOR, f"{key}s")
    details = Call(f"Get{kind}", _DETECTOR)

    def list_children(read: ChildRead) -> list[Child]:
        identifiers = read.fetch(listing)
        if not identifiers or _is_member(read):
            return []

        children: list[Child] = []
        for identifier in identifiers:
            params = {key: identifier}
            children.append(dict(read.fetch(details, **params)) | params)
        return children

    return ChildCollection(
        name=name,
        calls=(listing, details, _GET_ADMINISTRATOR),
        list_children=list_children,
        identity=key,
        omit=("CreatedAt", "Rank", "UpdatedAt", "Version"),
        declared_by=(
            DeclaredBy(
                f"AWS::GuardDuty::{kind}",
                parent="DetectorId",
                keys=lambda record: record.physical_id.split("|"),
            ),
        ),
        is_implicit=lambda child, _: _hides_nothing(child),
        created_by=f"Create{kind}",
        effect=effect,
        removal=Removal(
            Write(f"Delete{kind}", {**_DETECTOR, key: f"{{child.{key}}}"}),
            resources=(build_arn_template("guardduty", f"detector/{{id}}/{kind.lower()}/{{child.{key}}}"),),
            warning="GuardDuty reports the matching activity again",
            allows_bulk_revert=True,
        ),
    )


_TRUSTED: Final = "GuardDuty reports no activity from the entries of an added trusted list"


_DATA_SOURCE_FEATURES: Final = {
    "DataSources.Kubernetes.AuditLogs.Enable": "EKS_AUDIT_LOGS",
    "DataSources.MalwareProtection.ScanEc2InstanceWithFindings.EbsVolumes": "EBS_MALWARE_PROTECTION",
    "DataSources.S3Logs.Enable": "S3_DATA_EVENTS",
}


def _use_features_only(model: Model, stored: Properties) -> None:
    """Edit the Cloud Control `model` to avoid two combinations that UpdateDetector rejects.

    - `DataSources` with `Features`: each data source that differs from the live model, `stored`, is sent as
      the equivalent feature.
    - Both runtime monitoring features: the EKS one is kept if it is enabled or is the only one that changes.
    """
    features = index_by("Name", model.get("Features"))
    if not features:
        return

    for path, name in _DATA_SOURCE_FEATURES.items():
        is_enabled = get_path(model, path)
        if is_enabled not in (ABSENT, get_path(stored, path)):
            status = "ENABLED" if is_enabled else "DISABLED"
            features[name] = {**features.get(name, {}), "Name": name, "Status": status}

    eks_only = "EKS_RUNTIME_MONITORING"
    general = "RUNTIME_MONITORING"
    if eks_only in features and general in features:
        before = index_by("Name", stored.get("Features"))
        changed = {name for name in (eks_only, general) if features[name] != before.get(name)}
        if changed == {eks_only} or features[eks_only].get("Status") == "ENABLED":
            del features[general]
        else:
            del features[eks_only]

    model["Features"] = list(features.values())
    drop_fields(model, "DataSources")


DETECTOR = ParentType(
    name="AWS::GuardDuty::Detector",
    service="guardduty",
    not_found_codes=(
        "BadRequestException: The request is rejected because the input detectorId is not owned",
    ),
    children=(
        _build_collection("Filters", "Filter", "FilterName", "An added filter archives GuardDuty findings"),
        _build_collection("TrustedIpLists", "IPSet", "IpSetId", _TRUSTED),
        _build_collection("TrustedEntityLists", "TrustedEntitySet", "TrustedEntitySetId", _TRUSTED),
    ),
    properties={
        "Features": Prop(
            kind=ComparisonKind.AT_LEAST,
            evidence="CreateDetector reference: features that are not named are enabled too",
            initial_value=[
                {"Name": name, "Status": "ENABLED"}
                for name in (
                    "EBS_MALWARE_PROTECTION",
                    "EKS_AUDIT_LOGS",
                    "LAMBDA_NETWORK_LOGS",
                    "RDS_LOGIN_EVENTS",
                    "S3_DATA_EVENTS",
                )
            ],
            controlled_by=accept_new_options("Name"),
        ),
        "Features.*.AdditionalConfiguration": Prop(kind=ComparisonKind.AT_LEAST, evidence=UNDOCUMENTED),
    },
    update_handler=UpdateHandler(finalize_model=_use_features_only, evidence=LIVE_REVERT),
    has_data=True,
)


FILTER = ResourceType(
    name="AWS::GuardDuty::Filter",
    update_handler=UpdateHandler(reset_values={"Action": "NOOP"}, evidence=LIVE_REVERT),
)
