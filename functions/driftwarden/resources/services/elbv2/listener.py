"""Load balancer listeners, with their rules and certificates."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Any, Final

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ABSENT, Properties, ResourceState
from driftwarden.resources.services.elbv2 import common
from driftwarden.resources.services.elbv2.children import LISTENER_CHILDREN
from driftwarden.resources.spec.blue_green import resolve_forward_action
from driftwarden.resources.spec.children import ParentType
from driftwarden.resources.spec.comparison import ComparisonKind, KeyedList
from driftwarden.resources.spec.converters import map_items, pick, tag_list
from driftwarden.resources.spec.dependencies import only_with
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceUpdate
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.siblings import SiblingLookup, list_or_empty
from driftwarden.resources.spec.sources import BUG_REPORT, TERRAFORM
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import Model, UpdateHandler, drop_fields, find_objects
from driftwarden.resources.spec.warnings import RevertWarning, becomes, becomes_empty
from driftwarden.resources.spec.writes import CustomWrite

_NOT_FOUND: Final = ("ListenerNotFound",)


def _modify_listener(update: ResourceUpdate) -> None:
    """Update the listener. Protocol, certificate and security policy must change in one request."""
    secure = update.desired.get("Protocol") in _SECURE
    fields = ["Port", "Protocol", "DefaultActions"]
    if secure:
        fields.extend(_SECURE_ONLY)

    request: dict[str, Any] = {"ListenerArn": update.id}
    for name in fields:
        if not update.differs(name):
            continue
        value = _build_request_field(name, update)
        if value is not ABSENT:
            request[name] = value
    has_changes = len(request) > 1
    if has_changes:
        update.call("ModifyListener", request)
    if secure and update.differs("Certificates"):
        _set_additional_certificates(update)


def _build_request_field(name: str, update: ResourceUpdate) -> Any:
    """Return the value of a ModifyListener field, or ABSENT to omit it."""
    if name in _FIELD_BUILDERS:
        return _FIELD_BUILDERS[name](update)
    return update.get_desired(name)


_SECURE: Final = frozenset({"HTTPS", "TLS"})
_SECURE_ONLY: Final = ("SslPolicy", "Certificates", "AlpnPolicy", "MutualAuthentication")


def _build_actions(update: ResourceUpdate) -> Any:
    """Build DefaultActions, reusing the existing OIDC client secret, which cannot be read."""
    has_secret = any("AuthenticateOidcConfig" in action for action in update.live.get("DefaultActions") or ())
    result = []
    for action in update.get_desired("DefaultActions"):
        oidc = action.get("AuthenticateOidcConfig")
        if oidc is None:
            result.append(action)
            continue
        if not has_secret:
            raise UpdateFailed("AWS no longer holds the client secret of its OIDC action; set it by hand")
        oidc_config = {name: value for name, value in oidc.items() if name != "ClientSecret"}
        oidc_config["UseExistingClientSecret"] = True
        result.append(action | {"AuthenticateOidcConfig": oidc_config})
    return result


def _get_default_certificate(certificates: Any) -> Any:
    """Return the ARN of the default certificate, or ABSENT."""
    listed = list_or_empty(certificates)
    if not listed:
        return ABSENT
    default = next((certificate for certificate in listed if certificate.get("IsDefault")), listed[0])
    return default.get("CertificateArn", ABSENT)


def _build_certificates(update: ResourceUpdate) -> Any:
    """Return the default certificate for ModifyListener, or ABSENT if it is unchanged."""
    desired, live = map(_get_default_certificate, update.get_values("Certificates"))
    if desired is ABSENT:
        raise UpdateFailed("the expected values have no certificate for this HTTPS or TLS listener")
    if desired == live:
        return ABSENT
    return [{"CertificateArn": desired}]


def _list_certificate_arns(listener: Properties) -> list[str]:
    certificates = listener.get("Certificates") or ()
    return [item["CertificateArn"] for item in certificates if item.get("CertificateArn")]


def _set_additional_certificates(update: ResourceUpdate) -> None:
    """Add and remove the certificates other than the default, which ModifyListener sets."""
    desired = _list_certificate_arns(update.desired)
    live = _list_certificate_arns(update.live)
    default, live_default = map(_get_default_certificate, update.get_values("Certificates"))

    missing = [{"CertificateArn": arn} for arn in desired if arn not in live and arn != default]
    if missing:
        update.call("AddListenerCertificates", {"ListenerArn": update.id, "Certificates": missing})

    extra = [{"CertificateArn": arn} for arn in live if arn not in desired and arn != live_default]
    if extra:
        update.call("RemoveListenerCertificates", {"ListenerArn": update.id, "Certificates": extra})


def _build_mutual_authentication(update: ResourceUpdate) -> Any:
    settings = {"Mode": "off"}
    if not update.is_unset("MutualAuthentication"):
        settings.update(update.get_desired("MutualAuthentication"))
    settings.pop("TrustStoreAssociationStatus", None)
    return settings


def _build_ssl_policy(update: ResourceUpdate) -> Any:
    if update.is_unset("SslPolicy"):
        return ABSENT
    return update.get_desired("SslPolicy")


def _build_alpn_policy(update: ResourceUpdate) -> Any:
    if update.is_unset("AlpnPolicy"):
        return ["None"]
    return update.get_desired("AlpnPolicy")


_FIELD_BUILDERS: Final[Mapping[str, Callable[[ResourceUpdate], Any]]] = {
    "DefaultActions": _build_actions,
    "Certificates": _build_certificates,
    "SslPolicy": _build_ssl_policy,
    "AlpnPolicy": _build_alpn_policy,
    "MutualAuthentication": _build_mutual_authentication,
}

_LISTENER = CustomWrite(
    _modify_listener, ("ModifyListener", "AddListenerCertificates", "RemoveListenerCertificates")
)
_ATTRIBUTES = common.build_attributes_write("ModifyListenerAttributes", "ListenerArn")


def _find_sibling_certificates(record: ResourceState, stack: SiblingLookup) -> Iterator[Any]:
    for other in stack.find_by_type("AWS::ElasticLoadBalancingV2::ListenerCertificate"):
        if other.properties.get("ListenerArn") == record.physical_id:
            yield from list_or_empty(other.properties.get("Certificates"))


_ON_UNAUTHENTICATED = Prop(default="authenticate", evidence="AuthenticateOidcActionConfig reference")


def _finalize_actions(model: Model, _: Properties) -> None:
    """An OIDC action needs either its secret or the request to keep the existing one."""
    for config in find_objects(model, "AuthenticateOidcConfig"):
        if "ClientSecret" in config:
            drop_fields(config, "UseExistingClientSecret")
        else:
            config["UseExistingClientSecret"] = True


LISTENER = ParentType(
    name="AWS::ElasticLoadBalancingV2::Listener",
    service="elbv2",
    not_found_codes=_NOT_FOUND,
    calls=(
        Call("DescribeListeners", {"ListenerArns": ["{id}"]}, result_path="Listeners.0"),
        common.build_attributes_call("DescribeListenerAttributes", "ListenerArn"),
        common.build_tags_call(_NOT_FOUND),
    ),
    batches=(
        common.build_arn_batch("DescribeListeners", "ListenerArns", "Listeners", "ListenerArn"),
        common.TAGS_BATCH,
    ),
    children=LISTENER_CHILDREN,
    derived_from={"SslPolicy": ("Protocol",), "MutualAuthentication": ("Protocol",)},
    properties={
        "AlpnPolicy": Prop(empty=[], write=_LISTENER),
        "Certificates": Prop(
            map_items(pick("CertificateArn", "IsDefault")),
            empty=[],
            write=_LISTENER,
            owned_by=_find_sibling_certificates,
            kind=ComparisonKind.SET,
            evidence="AddListenerCertificates reference: a certificate is listed only once",
        ),
        "DefaultActions": Prop(
            empty=[],
            write=_LISTENER,
            warn="traffic is rerouted, which may undo an intentional traffic shift",
            refuse=RevertWarning("a listener requires DefaultActions", becomes_empty),
        ),
        "DefaultActions.*": Prop(controlled_by=resolve_forward_action, evidence=BUG_REPORT),
        "DefaultActions.*.AuthenticateCognitoConfig.OnUnauthenticatedRequest": _ON_UNAUTHENTICATED,
        "DefaultActions.*.AuthenticateOidcConfig.OnUnauthenticatedRequest": _ON_UNAUTHENTICATED,
        "DefaultActions.*.ForwardConfig.TargetGroups": Prop(
            kind=KeyedList(("TargetGroupArn",)), evidence=TERRAFORM
        ),
        "ListenerAttributes": Prop(
            common.normalize_attributes,
            response_path="attributes",
            kind=ComparisonKind.ATTRIBUTES,
            write=_ATTRIBUTES,
            evidence=BUG_REPORT,
        ),
        "LoadBalancerArn": Prop(),
        "MutualAuthentication": Prop(empty={}, write=_LISTENER),
        "Port": Prop(write=_LISTENER, refuse=RevertWarning("a listener requires Port", becomes_empty)),
        "Protocol": Prop(
            write=_LISTENER,
            warn=RevertWarning("the certificate and the security policy are dropped", becomes("HTTP", "TCP")),
            refuse=RevertWarning("a listener requires Protocol", becomes_empty),
        ),
        "SslPolicy": Prop(write=_LISTENER),
        "Tags": Prop(tag_list, response_path="tags", write=common.TAGS),
    },
    dependencies=(
        only_with("Protocol", *sorted(_SECURE), paths=_SECURE_ONLY, evidence="ModifyListener reference"),
        only_with(
            "MutualAuthentication.Mode",
            "verify",
            paths=tuple(
                f"MutualAuthentication.{name}"
                for name in ("AdvertiseTrustStoreCaNames", "IgnoreClientCertificateExpiry", "TrustStoreArn")
            ),
            evidence="Terraform's aws_lb_listener",
        ),
    ),
    writes=(_LISTENER, _ATTRIBUTES, common.TAGS),
    alternatives=(("AdditionalCertificates", "Certificates"), ("DefaultActions", "Rules")),
    update_handler=UpdateHandler(
        resent_if_known=("DefaultActions.*.AuthenticateOidcConfig.ClientSecret",),
        finalize_model=_finalize_actions,
        evidence="AuthenticateOidcActionConfig reference",
    ),
)


def _finalize_rule(model: Model, stored: Properties) -> None:
    """AWS repeats a condition's values outside its configuration, but accepts them in only one place."""
    _finalize_actions(model, stored)
    for condition in model.get("Conditions", ()):
        if any(name.endswith("Config") for name in condition):
            drop_fields(condition, "Values")


LISTENER_RULE = ResourceType(
    name="AWS::ElasticLoadBalancingV2::ListenerRule",
    deploy_inputs=("ListenerArn",),
    properties={
        "Actions.*": Prop(controlled_by=resolve_forward_action, evidence=BUG_REPORT),
        "Actions.*.AuthenticateCognitoConfig.OnUnauthenticatedRequest": _ON_UNAUTHENTICATED,
        "Actions.*.AuthenticateOidcConfig.OnUnauthenticatedRequest": _ON_UNAUTHENTICATED,
    },
    update_handler=UpdateHandler(
        resent_if_known=("Actions.*.AuthenticateOidcConfig.ClientSecret",),
        finalize_model=_finalize_rule,
        evidence="AuthenticateOidcActionConfig reference; the error in aws-controllers-k8s/community #2759",
    ),
)

LISTENER_CERTIFICATE = ResourceType(
    name="AWS::ElasticLoadBalancingV2::ListenerCertificate",
    properties={"Certificates": Prop(kind=ComparisonKind.SET, evidence="AddListenerCertificates reference")},
)
