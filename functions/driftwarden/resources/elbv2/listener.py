"""Load balancer listeners, with their rules and certificates."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Any, Final

from driftwarden.errors import UpdateFailed
from driftwarden.model import ABSENT, Record
from driftwarden.resources.caution import Caution, becomes, emptied
from driftwarden.resources.comparing import Keyed, Kind
from driftwarden.resources.contexts import Update
from driftwarden.resources.convert import each, pick, tag_list
from driftwarden.resources.elbv2.common import (
    MANY_TAGS,
    TAGS,
    attributes_of,
    by_arn,
    complete,
    keyed,
    tags_of,
)
from driftwarden.resources.siblings import Stack, listed
from driftwarden.resources.sources import REPORTED, TERRAFORM
from driftwarden.resources.spec import By, Call, Prop, ResourceType

_GONE: Final = ("ListenerNotFound",)


def _modify_listener(update: Update) -> None:
    """Update the listener. Protocol, certificate and security policy must change in one request."""
    secure = update.desired.get("Protocol") in _SECURE
    members = ("Port", "Protocol", "DefaultActions", *(_SECURE_ONLY if secure else ()))
    request: dict[str, Any] = {"ListenerArn": update.id}
    for name in members:
        value = _member(name, update) if update.differs(name) else ABSENT
        if value is not ABSENT:
            request[name] = value
    if len(request) > 1:
        update.call("ModifyListener", request)
    if secure and update.differs("Certificates"):
        _set_further_certificates(update)


def _member(name: str, update: Update) -> Any:
    """Return the value of a ModifyListener field, or ABSENT to omit it."""
    return _WRITTEN[name](update) if name in _WRITTEN else update.wanted(name)


_SECURE: Final = frozenset({"HTTPS", "TLS"})
_SECURE_ONLY: Final = ("SslPolicy", "Certificates", "AlpnPolicy", "MutualAuthentication")


def _actions(update: Update) -> Any:
    """Build DefaultActions, reusing the existing OIDC client secret, which cannot be read."""
    has_secret = any("AuthenticateOidcConfig" in action for action in update.live.get("DefaultActions") or ())
    made = []
    for action in update.wanted("DefaultActions"):
        oidc = action.get("AuthenticateOidcConfig")
        if oidc is None:
            made.append(action)
            continue
        if not has_secret:
            raise UpdateFailed("AWS no longer holds the client secret of its OIDC action; deploy the stack")
        kept = {k: v for k, v in oidc.items() if k != "ClientSecret"} | {"UseExistingClientSecret": True}
        made.append(action | {"AuthenticateOidcConfig": kept})
    return _numbers(made)


_NUMBERS: Final = frozenset({"Order", "SessionTimeout", "Weight", "DurationSeconds"})


def _numbers(value: Any) -> Any:
    """Convert numeric strings, which templates allow and the API rejects, to integers."""
    if isinstance(value, Mapping):
        return {k: int(v) if k in _NUMBERS and isinstance(v, str) else _numbers(v) for k, v in value.items()}
    return [_numbers(v) for v in value] if isinstance(value, list) else value


def _default_certificate(certificates: Any) -> Any:
    """Return the ARN of the default certificate, or ABSENT."""
    listed = certificates if isinstance(certificates, list) else []
    stated = (c for c in listed if c.get("IsDefault"))
    return next(stated, listed[0] if listed else {}).get("CertificateArn", ABSENT)


def _certificates(update: Update) -> Any:
    wanted, live = (_default_certificate(bag.get("Certificates")) for bag in (update.desired, update.live))
    if wanted is ABSENT:
        raise UpdateFailed("the baseline has no certificate for this HTTPS or TLS listener")
    return ABSENT if wanted == live else [{"CertificateArn": wanted}]


def _set_further_certificates(update: Update) -> None:
    wanted, live = (
        [c["CertificateArn"] for c in bag.get("Certificates") or () if c.get("CertificateArn")]
        for bag in (update.desired, update.live)
    )
    default, former = (_default_certificate(bag.get("Certificates")) for bag in (update.desired, update.live))
    for operation, arns in (
        ("AddListenerCertificates", [arn for arn in wanted if arn not in live and arn != default]),
        ("RemoveListenerCertificates", [arn for arn in live if arn not in wanted and arn != former]),
    ):
        if arns:
            certificates = [{"CertificateArn": arn} for arn in arns]
            update.call(operation, {"ListenerArn": update.id, "Certificates": certificates})


def _mutual_authentication(update: Update) -> Any:
    stated = {} if update.unset("MutualAuthentication") else update.wanted("MutualAuthentication")
    return {"Mode": "off"} | {k: v for k, v in stated.items() if k != "TrustStoreAssociationStatus"}


_WRITTEN: Final[Mapping[str, Callable[[Update], Any]]] = {
    "DefaultActions": _actions,
    "Certificates": _certificates,
    "SslPolicy": lambda update: ABSENT if update.unset("SslPolicy") else update.wanted("SslPolicy"),
    "AlpnPolicy": lambda update: ["None"] if update.unset("AlpnPolicy") else update.wanted("AlpnPolicy"),
    "MutualAuthentication": _mutual_authentication,
}

_LISTENER = By(_modify_listener, ("ModifyListener", "AddListenerCertificates", "RemoveListenerCertificates"))
_KEYED = keyed("ModifyListenerAttributes", "ListenerArn")


def _added_certificates(record: Record, stack: Stack) -> Iterator[Any]:
    for other in stack.of_type("AWS::ElasticLoadBalancingV2::ListenerCertificate"):
        if other.properties.get("ListenerArn") == record.physical_id:
            yield from listed(other.properties.get("Certificates"))


_STRANGERS = Prop(default="authenticate", evidence="AuthenticateOidcActionConfig reference")

LISTENER = ResourceType(
    name="AWS::ElasticLoadBalancingV2::Listener",
    service="elbv2",
    gone=_GONE,
    calls=(
        Call("DescribeListeners", {"ListenerArns": ["{id}"]}, at="Listeners.0"),
        attributes_of("DescribeListenerAttributes", "ListenerArn"),
        tags_of(_GONE),
    ),
    batches=(by_arn("DescribeListeners", "ListenerArns", "Listeners", "ListenerArn"), MANY_TAGS),
    properties={
        "AlpnPolicy": Prop(empty=[], write=_LISTENER),
        "Certificates": Prop(
            each(pick("CertificateArn", "IsDefault")),
            empty=[],
            write=_LISTENER,
            owned_by=_added_certificates,
            kind=Kind.SET,
            evidence="AddListenerCertificates reference: what is listed already is not added again",
        ),
        "DefaultActions": Prop(
            empty=[],
            write=_LISTENER,
            warn="traffic is rerouted, which may undo an intentional traffic shift",
            refuse=Caution("a listener requires DefaultActions", emptied),
        ),
        "DefaultActions.*.AuthenticateCognitoConfig.OnUnauthenticatedRequest": _STRANGERS,
        "DefaultActions.*.AuthenticateOidcConfig.OnUnauthenticatedRequest": _STRANGERS,
        "DefaultActions.*.ForwardConfig.TargetGroups": Prop(
            kind=Keyed(("TargetGroupArn",)), evidence=TERRAFORM
        ),
        "ListenerAttributes": Prop(
            complete, at="attributes", kind=Kind.ATTRIBUTES, write=_KEYED, evidence=REPORTED
        ),
        "LoadBalancerArn": Prop(),
        "MutualAuthentication": Prop(empty={}, write=_LISTENER),
        "Port": Prop(write=_LISTENER, refuse=Caution("a listener requires Port", emptied)),
        "Protocol": Prop(
            write=_LISTENER,
            warn=Caution("the certificate and the security policy are dropped", becomes("HTTP", "TCP")),
            refuse=Caution("a listener requires Protocol", emptied),
        ),
        "SslPolicy": Prop(write=_LISTENER),
        "Tags": Prop(tag_list, at="tags", write=TAGS),
    },
    writes=(_LISTENER, _KEYED, TAGS),
)

LISTENER_RULE = ResourceType(
    name="AWS::ElasticLoadBalancingV2::ListenerRule",
    properties={
        "Actions.*.AuthenticateCognitoConfig.OnUnauthenticatedRequest": _STRANGERS,
        "Actions.*.AuthenticateOidcConfig.OnUnauthenticatedRequest": _STRANGERS,
    },
)

LISTENER_CERTIFICATE = ResourceType(
    name="AWS::ElasticLoadBalancingV2::ListenerCertificate",
    properties={"Certificates": Prop(kind=Kind.SET, evidence="AddListenerCertificates reference")},
)


TYPES = (LISTENER, LISTENER_RULE, LISTENER_CERTIFICATE)
