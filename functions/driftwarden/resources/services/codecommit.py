"""AWS CodeCommit."""

from driftwarden.core.model import UNKNOWN
from driftwarden.resources.cloud_control import CLOUD_CONTROL_WRITE
from driftwarden.resources.spec.citations import TERRAFORM
from driftwarden.resources.spec.comparison import KeyedList
from driftwarden.resources.spec.converters import capitalize_keys, map_items, tag_list
from driftwarden.resources.spec.identity import LiveAttribute
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.tagging_api import build_arn_template, build_tags_call
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler
from driftwarden.resources.spec.watched import WatchedField

REPOSITORY = ResourceType(
    name="AWS::CodeCommit::Repository",
    deploy_inputs=("Code",),
    reader_id="{props.RepositoryName}",
    attributes={
        "Arn": build_arn_template("codecommit", "{props.RepositoryName}"),
        "CloneUrlHttp": LiveAttribute("cloneUrlHttp"),
        "CloneUrlSsh": LiveAttribute("cloneUrlSsh"),
        "Name": "{props.RepositoryName}",
    },
    camel_case_api=True,
    not_found_codes=("RepositoryDoesNotExistException",),
    calls=(
        Call("GetRepository", {"repositoryName": "{id}"}, result_path="repositoryMetadata"),
        build_tags_call("ListTagsForResource", {"resourceArn": "{Arn}"}, "tags"),
        Call(
            "GetRepositoryTriggers",
            {"repositoryName": "{id}"},
            result_path="triggers",
            result_key="triggers",
            default=[],
            optional=("Triggers",),
        ),
    ),
    uncaptured=("Triggers",),
    creation_marker="repositoryId",
    non_schema_fields={
        # The first push sets it.
        "DefaultBranch": WatchedField("defaultBranch"),
    },
    read_formats={"Triggers": 1},
    properties={
        "KmsKeyId": Prop(empty="", initial_value=UNKNOWN, evidence="CreateRepository reference"),
        "RepositoryDescription": Prop(empty=""),
        "RepositoryName": Prop(),
        "Tags": Prop(tag_list, response_path="tags", empty=[]),
        "Triggers": Prop(
            map_items(capitalize_keys()),
            response_path="triggers",
            kind=KeyedList(("Name",)),
            never_defaulted=True,
            evidence=TERRAFORM,
        ),
    },
    writes=(CLOUD_CONTROL_WRITE,),
    update_handler=UpdateHandler(
        not_resent=("Code",), evidence="registry schema: it is used only to create the repository"
    ),
    has_data=True,
)
