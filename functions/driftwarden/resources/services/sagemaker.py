"""Amazon SageMaker AI."""

from driftwarden.resources.services.applicationautoscaling import match_resource_id, scaled_by
from driftwarden.resources.spec.citations import SCHEMA_DESCRIPTION
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.pending import PendingValues
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.warnings import RevertWarning, decreases, downgrades

MODEL = ResourceType(
    name="AWS::SageMaker::Model",
    properties={
        "Containers": Prop(
            kind=ComparisonKind.ORDERED, evidence="CreateModel reference: containers run in sequence"
        ),
    },
)


INFERENCE_COMPONENT = ResourceType(
    name="AWS::SageMaker::InferenceComponent",
    properties={
        "RuntimeConfig.CopyCount": Prop(
            autoscaled_by=scaled_by(
                "sagemaker:inference-component:DesiredCopyCount",
                match_resource_id("inference-component", "InferenceComponentName"),
            )
        ),
    },
)


_SET_BY_SAGEMAKER = Prop(rewritten_reason="SageMaker records it", evidence=SCHEMA_DESCRIPTION)

MODEL_CARD = ResourceType(name="AWS::SageMaker::ModelCard", properties={"LastModifiedBy": _SET_BY_SAGEMAKER})

MODEL_PACKAGE = ResourceType(
    name="AWS::SageMaker::ModelPackage", properties={"ModelPackageStatusDetails": _SET_BY_SAGEMAKER}
)

MONITORING_SCHEDULE = ResourceType(
    name="AWS::SageMaker::MonitoringSchedule",
    properties={"FailureReason": _SET_BY_SAGEMAKER, "LastMonitoringExecutionSummary": _SET_BY_SAGEMAKER},
)

PROJECT = ResourceType(
    name="AWS::SageMaker::Project",
    properties={"ServiceCatalogProvisionedProductDetails.ProvisionedProductStatusMessage": _SET_BY_SAGEMAKER},
)


NOTEBOOK_INSTANCE = ResourceType(
    name="AWS::SageMaker::NotebookInstance",
    properties={
        "LifecycleConfigName": Prop(never_defaulted=True, evidence=SCHEMA_DESCRIPTION),
        "VolumeSizeInGB": Prop(
            refuse=RevertWarning("a notebook's volume cannot shrink", decreases),
            evidence="UpdateNotebookInstance reference",
        ),
    },
    has_data=True,
)


PARTNER_APP = ResourceType(
    name="AWS::SageMaker::PartnerApp",
    properties={
        "AppVersion": Prop(
            refuse=RevertWarning("the app cannot be downgraded to an older version", downgrades),
            evidence="UpdatePartnerApp reference",
        )
    },
)


ENDPOINT = ResourceType(
    name="AWS::SageMaker::Endpoint",
    pending=PendingValues(
        call=Call(
            "DescribeEndpoint",
            lambda read: {"EndpointName": read.id.rpartition("/")[2]},
            status_path="EndpointStatus",
            service="sagemaker",
        ),
        fields={"EndpointConfigName": "PendingDeploymentSummary.EndpointConfigName"},
    ),
)
