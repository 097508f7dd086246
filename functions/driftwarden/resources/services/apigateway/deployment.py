"""REST API deployments, and the stage that their `StageName` creates.

That stage is not a resource of the stack, so it is compared as a synthetic property of the deployment:

    {"DefinedStages": {"prod": {"DeploymentId": "abc123", "TracingEnabled": True}}}
"""

from typing import Any, Final

from driftwarden.core.model import ABSENT, Properties, PropertyPath
from driftwarden.core.property_paths import get_value, replace_value
from driftwarden.core.unknown_values import has_unknown_or_masked
from driftwarden.resources.services.apigateway.deployment_expected import (
    build_expected_stages,
)
from driftwarden.resources.services.apigateway.deployment_live import (
    GET_STAGE,
    read_live_stages,
)
from driftwarden.resources.services.apigateway.shared import NOT_FOUND_CODES, REST_API
from driftwarden.resources.spec.children import ParentType
from driftwarden.resources.spec.controllers import ControlledValue
from driftwarden.resources.spec.expansion import DefinedChildren, Expansion
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.siblings import mapping_or_empty

_TYPE_NAME: Final = "AWS::ApiGateway::Deployment"


def _follow_other_deployments(value: ControlledValue) -> Any:
    """Return the expected stage, with the live `DeploymentId` if a stack declares that deployment for it.

    Several stacks can deploy to one stage, as with a shared API. It then serves the latest deployment.
    """
    name = next(iter(mapping_or_empty(value.expected)), "")
    path = (name, "DeploymentId")
    live = get_value(value.actual, path)
    if live in (ABSENT, get_value(value.expected, path)):
        return value.expected

    for deployment in value.all_stacks.find_by_type(_TYPE_NAME):
        if live in deployment.physical_id.split("|") and deployment.properties.get("StageName") == name:
            return replace_value(value.expected, path, live)
    return value.expected


def _identify_stage(deployment: Properties, path: PropertyPath) -> str:
    """Identify the stage, which stays when the Serverless Framework renames the deployment at each deploy."""
    names = [deployment.get("RestApiId"), deployment.get("StageName")]
    if not all(names) or has_unknown_or_masked(names) or path[-1] == "DeploymentId":
        return ""
    return "|".join(map(str, names))


_STAGE = Expansion(
    document_properties=("StageName",),
    options=("StageDescription",),
    expand=build_expected_stages,
    children={
        "DefinedStages": DefinedChildren(
            resource_type="AWS::ApiGateway::Stage",
            calls=(GET_STAGE,),
            read=read_live_stages,
            advice="the stage is written only when a new API deployment is created. Restore the stage with "
            "`aws apigateway create-stage` or `update-stage`, or give this resource a new logical id "
            "and deploy the stack",
            controlled_by=_follow_other_deployments,
            get_lasting_id=_identify_stage,
        )
    },
)

DEPLOYMENT = ParentType(
    name=_TYPE_NAME,
    camel_case_api=True,
    not_found_codes=NOT_FOUND_CODES,
    calls=(Call("GetDeployment", {"restApiId": REST_API, "deploymentId": "{id}"}),),
    properties={"Description": Prop(empty=""), "RestApiId": Prop(response_path="props.RestApiId")},
    expansions=(_STAGE,),
    children=(),
    takes_over=True,  # CreateDeployment points an existing stage at the new deployment.
)
