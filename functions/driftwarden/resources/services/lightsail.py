"""Amazon Lightsail."""

from driftwarden.core.model import UNKNOWN
from driftwarden.resources.spec.citations import DOMAIN_NAMES, RECORDED
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.pending import PendingValues
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.types import ResourceType

CERTIFICATE = ResourceType(
    name="AWS::Lightsail::Certificate",
    properties={
        "SubjectAlternativeNames": Prop(
            kind=ComparisonKind.AT_LEAST, evidence="ACM, the issuer, includes the primary domain name"
        ),
        "SubjectAlternativeNames.*": Prop(kind=ComparisonKind.DNS_NAME, evidence=DOMAIN_NAMES),
    },
)


INSTANCE = ResourceType(
    name="AWS::Lightsail::Instance",
    properties={"Networking.Ports": Prop(initial_value=UNKNOWN, evidence=RECORDED)},
    has_data=True,
)


DATABASE = ResourceType(
    name="AWS::Lightsail::Database",
    pending=PendingValues(
        call=Call(
            "GetRelationalDatabase",
            {"relationalDatabaseName": "{id}"},
            result_path="relationalDatabase",
            status_path="state",
            service="lightsail",
        ),
        fields={"BackupRetention": "pendingModifiedValues.backupRetentionEnabled"},
    ),
    has_data=True,
)
