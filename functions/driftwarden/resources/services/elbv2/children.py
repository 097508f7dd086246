"""Listeners of a load balancer, and rules and certificates of a listener."""

from driftwarden.core.model import ResourceState
from driftwarden.core.severity import SeverityLevel
from driftwarden.resources.spec.children import (
    Child,
    ChildCollection,
    ChildRead,
    DeclaredBy,
    Removal,
    ValuePairs,
    list_call,
)
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.siblings import list_or_empty
from driftwarden.resources.spec.value_pairs import pair_sets
from driftwarden.resources.spec.writes import Write

_LIST_RULES = Call(
    "DescribeRules",
    {"ListenerArn": "{id}"},
    result_path="Rules",
    paginate=True,
    not_configured_codes=("UnsupportedProtocol",),
    # Only Application Load Balancers and dual-stack Network Load Balancers have rules.
    when=lambda read: "/gwy/" not in read.id,
)
_LIST_CERTIFICATES = Call(
    "DescribeListenerCertificates",
    {"ListenerArn": "{id}"},
    result_path="Certificates",
    paginate=True,
    when=lambda read: read.get("live.Protocol") in ("HTTPS", "TLS"),
)


def _describe_listener(listener: Child, read: ChildRead) -> Child:
    rules = read.fetch(_LIST_RULES, ListenerArn=listener["ListenerArn"])
    return {
        "Scheme": read.get("live.Scheme", ""),
        "Rules": [rule for rule in rules if not rule.get("IsDefault")],
    }


def _is_public_listener(listener: Child) -> bool:
    actions = {action.get("Type") for action in listener.get("DefaultActions", ())}
    return listener.get("Scheme") == "internet-facing" and actions == {"forward"}


def _pair_actions(name: str) -> ValuePairs:
    """Pair the action types and redirect hosts. Blue/green deployments change the target groups."""
    return pair_sets(f"{name}[*].Type", f"{name}[*].RedirectConfig.Host", default="#{host}")


def _get_certificates(record: ResourceState) -> list[str]:
    return [
        str(get_path(item, "CertificateArn")) for item in list_or_empty(record.properties.get("Certificates"))
    ]


def _get_removal_refusal(listener: Child) -> str:
    if listener["Rules"]:
        return "deleting the listener would also delete its listener rules"
    return ""


def _is_own_certificate(certificate: Child, read: ChildRead) -> bool:
    """Match the default certificate, and those in the listener's `Certificates` property."""
    if certificate.get("IsDefault"):
        return True
    return certificate["CertificateArn"] in _get_certificates(read.record)


LOAD_BALANCER_CHILDREN = (
    ChildCollection(
        name="Listeners",
        calls=(list_call("DescribeListeners", {"LoadBalancerArn": "{id}"}, "Listeners"), _LIST_RULES),
        identity=lambda listener: str(listener.get("Port", "all")),
        describe=_describe_listener,
        declared_by=(
            DeclaredBy(
                "AWS::ElasticLoadBalancingV2::Listener",
                child_key="ListenerArn",
                values=_pair_actions("DefaultActions"),
            ),
        ),
        created_by="CreateListener",
        effect="An added listener accepts traffic on another port",
        public=("an internet-facing listener was added", _is_public_listener),
        removal=Removal(
            Write("DeleteListener", {"ListenerArn": "{child.ListenerArn}"}),
            resources=("{child.ListenerArn}",),
            warning="connections to the port fail",
            refuse=_get_removal_refusal,
        ),
    ),
)

LISTENER_CHILDREN = (
    ChildCollection(
        name="Rules",
        calls=(_LIST_RULES,),
        identity=lambda rule: rule["RuleArn"].rpartition("/")[2],
        declared_by=(
            DeclaredBy(
                "AWS::ElasticLoadBalancingV2::ListenerRule",
                child_key="RuleArn",
                values=_pair_actions("Actions"),
            ),
        ),
        is_implicit=lambda rule, _: bool(rule.get("IsDefault")),
        created_by="CreateRule",
        effect="An added rule can reroute requests or bypass authentication",
        removal=Removal(
            Write("DeleteRule", {"RuleArn": "{child.RuleArn}"}),
            resources=("{child.RuleArn}",),
            warning="matching requests are handled by later listener rules",
        ),
    ),
    ChildCollection(
        name="AdditionalCertificates",
        calls=(_LIST_CERTIFICATES,),
        identity=lambda certificate: certificate["CertificateArn"].rpartition("/")[2],
        declared_by=(
            DeclaredBy(
                "AWS::ElasticLoadBalancingV2::ListenerCertificate",
                parent="ListenerArn",
                keys=_get_certificates,
                child_key="CertificateArn",
            ),
        ),
        # The default certificate can be listed twice, once with IsDefault false (API reference).
        is_implicit=_is_own_certificate,
        created_by="AddListenerCertificates",
        level=SeverityLevel.MEDIUM,
        effect="The listener serves an added certificate",
        removal=Removal(
            Write(
                "RemoveListenerCertificates",
                {"ListenerArn": "{id}", "Certificates": [{"CertificateArn": "{child.CertificateArn}"}]},
            ),
            resources=("{id}",),
            warning="TLS connections for the certificate's domains fail",
        ),
    ),
)
