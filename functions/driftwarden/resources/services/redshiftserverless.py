"""Amazon Redshift Serverless."""

from driftwarden.core.model import UNKNOWN
from driftwarden.resources.spec.citations import RECORDED, SCHEMA_DEFAULT
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.controllers import accept_new_options
from driftwarden.resources.spec.pending import PendingValues
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler

WORKGROUP = ResourceType(
    name="AWS::RedshiftServerless::Workgroup",
    pending=PendingValues(
        call=Call(
            "GetWorkgroup",
            {"workgroupName": "{id}"},
            result_path="workgroup",
            status_path="status",
            service="redshift-serverless",
        ),
        fields={"TrackName": "pendingTrackName"},
    ),
    properties={
        "ConfigParameters": Prop(
            kind=ComparisonKind.AT_LEAST,
            evidence="the service returns all parameters, including defaults",
            controlled_by=accept_new_options("ParameterKey"),
            initial_value=UNKNOWN,
        ),
        "PubliclyAccessible": Prop(default=False, evidence=SCHEMA_DEFAULT),
        "Workgroup.Endpoint": Prop(rewritten_reason="the service creates the endpoint", evidence=RECORDED),
    },
    update_handler=UpdateHandler(
        not_resent=("RecoveryPointId", "SnapshotArn", "SnapshotName", "SnapshotOwnerAccount"),
        evidence="registry schema: a value that differs from the previous model restores the data",
    ),
)
