"""AWS Certificate Manager."""

from driftwarden.core.model import ABSENT, UNKNOWN, Properties
from driftwarden.resources.cloud_control import CLOUD_CONTROL_WRITE
from driftwarden.resources.spec.citations import DOMAIN_NAMES, RECORDED
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.converters import map_items, pick, tag_list
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.tagging_api import build_tags_call
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.watched import WatchedField


def _is_revoked(context: ResourceRead) -> bool:
    return context.get("Status") == "REVOKED" or context.get("RevocationReason") is not ABSENT


def _sends_no_email(template: Properties) -> bool:
    """Only email validation keeps the declared options. DNS validation uses them during the deploy."""
    return template.get("ValidationMethod") == "DNS" or "CertificateAuthorityArn" in template


CERTIFICATE = ResourceType(
    name="AWS::CertificateManager::Certificate",
    deploy_inputs=("DomainValidationOptions.*.HostedZoneId", "ValidationMethod"),
    service="acm",
    not_found_codes=("ResourceNotFoundException",),
    calls=(
        Call("DescribeCertificate", {"CertificateArn": "{id}"}, result_path="Certificate"),
        build_tags_call(
            "ListTagsForCertificate",
            {"CertificateArn": "{id}"},
            "Tags",
            ("ResourceNotFoundException",),
            default=[],
        ),
    ),
    non_schema_fields={
        "Revoked": WatchedField(_is_revoked, safe=(False,)),
    },
    properties={
        "CertificateAuthorityArn": Prop(),
        "CertificateExport": Prop(response_path="Options.Export"),
        "CertificateTransparencyLoggingPreference": Prop(
            response_path="Options.CertificateTransparencyLoggingPreference",
            initial_value="ENABLED",
            inherited_from=("CertificateUsage", "RootHierarchyType"),
            evidence=RECORDED,
        ),
        "DomainName": Prop(),
        "DomainValidationOptions": Prop(
            map_items(pick("DomainName", "ValidationDomain")),
            ignored_if=_sends_no_email,
            kind=ComparisonKind.AT_LEAST,
            evidence="AWS returns an entry for every name on the certificate",
            initial_value=UNKNOWN,
        ),
        "DomainValidationOptions.*.ValidationDomain": Prop(
            ignored_if=_sends_no_email,
            evidence="DomainValidationOption reference: it is the domain of validation emails",
        ),
        "Id": Prop(unreadable_reason="it is an alias of the ARN that identifies the certificate"),
        "KeyAlgorithm": Prop(kind=ComparisonKind.ENUM, evidence=RECORDED),
        "SubjectAlternativeNames": Prop(
            kind=ComparisonKind.AT_LEAST,
            evidence="CertificateDetail reference: includes the primary domain name",
            initial_value=UNKNOWN,
        ),
        "SubjectAlternativeNames.*": Prop(kind=ComparisonKind.DNS_NAME, evidence=DOMAIN_NAMES),
        "Tags": Prop(tag_list, response_path="tags"),
    },
    writes=(CLOUD_CONTROL_WRITE,),
)
