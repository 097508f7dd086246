"""Amazon GuardDuty."""

from __future__ import annotations

from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.controllers import accept_new_options
from driftwarden.resources.spec.sources import UNDOCUMENTED
from driftwarden.resources.spec.types import Prop, ResourceType

DETECTOR = ResourceType(
    name="AWS::GuardDuty::Detector",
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
)


TYPES = (DETECTOR,)
