"""AWS Certificate Manager."""

from __future__ import annotations

from driftwarden.resources.cloud_control import PATCH_READS, PATCHED
from driftwarden.resources.comparing import Kind
from driftwarden.resources.convert import each, pick, tag_list
from driftwarden.resources.sources import DOMAIN_NAMES
from driftwarden.resources.spec import Call, Prop, ResourceType

CERTIFICATE = ResourceType(
    name="AWS::CertificateManager::Certificate",
    service="acm",
    gone=("ResourceNotFoundException",),
    calls=(
        Call("DescribeCertificate", {"CertificateArn": "{id}"}, at="Certificate"),
        Call(
            "ListTagsForCertificate",
            {"CertificateArn": "{id}"},
            at="Tags",
            into="tags",
            lacking=[],
            absent=("ResourceNotFoundException",),
        ),
    ),
    properties={
        "CertificateAuthorityArn": Prop(),
        "CertificateExport": Prop(at="Options.Export"),
        "CertificateTransparencyLoggingPreference": Prop(
            at="Options.CertificateTransparencyLoggingPreference"
        ),
        "DomainName": Prop(),
        "DomainValidationOptions": Prop(
            each(pick("DomainName", "ValidationDomain")),
            kind=Kind.AT_LEAST,
            evidence="AWS returns an entry for every name on the certificate",
        ),
        "Id": Prop(unread="it is an alias of the ARN that identifies the certificate"),
        "KeyAlgorithm": Prop(),
        "SubjectAlternativeNames": Prop(
            kind=Kind.AT_LEAST, evidence="CertificateDetail reference: includes the primary domain name"
        ),
        "SubjectAlternativeNames.*": Prop(kind=Kind.DNS_NAME, evidence=DOMAIN_NAMES),
        "Tags": Prop(tag_list, at="tags"),
    },
    asks=PATCH_READS,
    writes=(PATCHED,),
)

TYPES = (CERTIFICATE,)
