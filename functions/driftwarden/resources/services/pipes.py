"""Amazon EventBridge Pipes."""

from driftwarden.resources.spec.citations import RECORDED
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.prop import TERRAFORM_SET, Prop
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.supplement import build_object_reader
from driftwarden.resources.spec.tagging_api import build_arn_template
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler

_PARAMETERS = Prop(
    refuse="Cloud Control cannot read a pipe's parameters. Restore them with `aws pipes update-pipe`"
)

PIPE = ResourceType(
    name="AWS::Pipes::Pipe",
    attributes={"Arn": build_arn_template("pipes", "pipe/{id}")},
    supplement=ResourceType(
        name="AWS::Pipes::Pipe",
        not_found_codes=("NotFoundException",),
        calls=(Call("DescribePipe", {"Name": "{id}"}),),
        properties={name: build_object_reader(name) for name in ("SourceParameters", "TargetParameters")},
    ),
    properties={
        "DesiredState": Prop(initial_value="RUNNING", evidence=RECORDED),
        "SourceParameters": _PARAMETERS,
        "SourceParameters.DynamoDBStreamParameters.MaximumRecordAgeInSeconds": Prop(unlimited=-1),
        "SourceParameters.DynamoDBStreamParameters.MaximumRetryAttempts": Prop(unlimited=-1),
        "SourceParameters.FilterCriteria.Filters": Prop(
            kind=ComparisonKind.SET,
            never_defaulted=True,
            evidence="FilterCriteria reference: an event must match any one filter",
        ),
        "SourceParameters.KinesisStreamParameters.MaximumRecordAgeInSeconds": Prop(unlimited=-1),
        "SourceParameters.KinesisStreamParameters.MaximumRetryAttempts": Prop(unlimited=-1),
        "SourceParameters.KinesisStreamParameters.StartingPositionTimestamp": Prop(
            kind=ComparisonKind.INSTANT, evidence="PipeSourceKinesisStreamParameters reference"
        ),
        "TargetParameters": _PARAMETERS,
        "TargetParameters.EcsTaskParameters.PlacementConstraints": TERRAFORM_SET,
        "TargetParameters.EcsTaskParameters.PlatformVersion": Prop(
            kind=ComparisonKind.CHOSEN, evidence="Amazon ECS, RunTask: LATEST if omitted"
        ),
        "TargetParameters.InputTemplate": Prop(
            never_defaulted=True, evidence="PipeTargetParameters reference"
        ),
    },
    update_handler=UpdateHandler(
        reset_values={
            "Description": "",
            "EnrichmentParameters": {"InputTemplate": ""},
            "EnrichmentParameters.InputTemplate": "",
        },
        evidence="UpdatePipe reference: it keeps what a request omits",
    ),
)
