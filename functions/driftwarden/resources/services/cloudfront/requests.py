"""Build the UpdateDistribution request, which must contain the whole configuration."""

from __future__ import annotations

from collections.abc import Mapping
from copy import copy
from typing import Any

from driftwarden.core.model import ABSENT, Properties
from driftwarden.resources.services.cloudfront.config import CONFIG
from driftwarden.resources.services.cloudfront.dependencies import (
    LEGACY_CERTIFICATE_FIELDS,
    list_replaced_fields,
)
from driftwarden.resources.spec.converters import to_request_value
from driftwarden.resources.spec.protocols import ResourceUpdate
from driftwarden.resources.spec.update_handler import Model, drop_fields, find_objects


def select_default_certificate(model: Model, _: Properties) -> None:
    """Name the default certificate if there is no other. AWS returns a method for it, but accepts none."""
    for certificate in find_objects(model, "ViewerCertificate"):
        if not (certificate.get("AcmCertificateArn") or certificate.get("IamCertificateId")):
            certificate["CloudFrontDefaultCertificate"] = True
            drop_fields(certificate, "SslSupportMethod")


def merge_into_current_config(update: ResourceUpdate, request: dict[str, Any]) -> dict[str, Any]:
    """Merge the changes into the current configuration, because the update replaces all of it.

    The ETag makes the update fail after a concurrent change.
    """
    response = update.call_read("GetDistributionConfig", {"Id": update.id})
    current = response["DistributionConfig"]
    desired = update.desired["DistributionConfig"]
    live = update.live["DistributionConfig"]
    config = {name: value for name, value in current.items() if not _is_extra_field(name, desired, live)}
    changed = {name: copy(value) for name, value in desired.items() if value != live.get(name, ABSENT)}
    select_default_certificate(changed, live)

    # Values that cdkd captured from AWS are complete. Values from a template may lack required fields.
    is_captured = update.record.cdkd_capture is not None
    for field, value in to_request_value(CONFIG, changed).items():
        if is_captured:
            config[field] = value
        else:
            config[field] = _fill_from_current(value, current.get(field))

    if "ViewerCertificate" in changed:
        certificate = config["ViewerCertificate"].items()
        config["ViewerCertificate"] = {
            name: value for name, value in certificate if name not in LEGACY_CERTIFICATE_FIELDS
        }
    return {**request, "IfMatch": response["ETag"], "DistributionConfig": config}


def _is_extra_field(field: str, desired: Mapping[str, Any], live: Mapping[str, Any]) -> bool:
    """Return whether an API field is live but not expected, so that the request must omit it."""
    # Converting a one-field object gives the field's name in a template.
    (property_name,) = CONFIG({field: {}})
    return property_name in live and property_name not in desired


def _fill_from_current(value: Any, current: Any) -> Any:
    """Fill fields that the template omits with current values, because the API requires all of them."""
    if isinstance(value, Mapping) and isinstance(current, Mapping):
        # `replaced` names the current fields that must not be carried over. A list is wrapped as `{Quantity,
        # Items}`, and an empty one must not inherit the current items.
        if "Quantity" in value:
            replaced = {"Items"}
        else:
            replaced = list_replaced_fields(value)

        filled = {name: item for name, item in current.items() if name not in replaced}
        for name, item in value.items():
            filled[name] = _fill_from_current(item, current.get(name))
        return filled

    if isinstance(value, list) and isinstance(current, list):
        known = {_get_item_key(item): item for item in current}
        return [_fill_from_current(item, known.get(_get_item_key(item))) for item in value]
    return value


def _get_item_key(item: Any) -> Any:
    if not isinstance(item, Mapping):
        return ABSENT
    return item.get("Id") or item.get("PathPattern")
