"""Amazon Lightsail."""

from __future__ import annotations

from driftwarden.model import UNKNOWN
from driftwarden.resources.comparing import Kind
from driftwarden.resources.sources import DOMAIN_NAMES, RECORDED
from driftwarden.resources.spec import Prop, ResourceType

CERTIFICATE = ResourceType(
    name="AWS::Lightsail::Certificate",
    properties={
        "SubjectAlternativeNames": Prop(
            kind=Kind.AT_LEAST, evidence="ACM, the issuer, includes the primary domain name"
        ),
        "SubjectAlternativeNames.*": Prop(kind=Kind.DNS_NAME, evidence=DOMAIN_NAMES),
    },
)


INSTANCE = ResourceType(
    name="AWS::Lightsail::Instance",
    properties={"Networking.Ports": Prop(filled=UNKNOWN, evidence=RECORDED)},
)


TYPES = (CERTIFICATE, INSTANCE)
