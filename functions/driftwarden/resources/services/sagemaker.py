"""Amazon SageMaker AI."""

from driftwarden.resources.services.applicationautoscaling import match_resource_id, scaled_by
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.pending import PendingValues
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.sources import SCHEMA_DESCRIPTION
from driftwarden.resources.spec.types import ResourceType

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


NOTEBOOK_INSTANCE = ResourceType(
    name="AWS::SageMaker::NotebookInstance",
    properties={"LifecycleConfigName": Prop(never_defaulted=True, evidence=SCHEMA_DESCRIPTION)},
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
