"""The positions of free text: the places where people type whatever their own programs need.

A position is a property with one of a few names that the schema leaves open (a map, a list of pairs, or a
text), or one that botocore marks as sensitive. `Environment` is therefore one in ECS, but not in CodeBuild.
*Prose* is a position too: a resource's own description or comment, and the payloads in a state machine.
"""

import re
from collections.abc import Callable, Mapping
from functools import lru_cache
from typing import Any, Final

from driftwarden.core.model import PropertyPath
from driftwarden.resources.schema.store import get_schema, list_sensitive_paths
from driftwarden.resources.schema.types import Shape
from driftwarden.secrets.by_form.credential_positions import is_value_field, names_a_secret

_COLLECTION: Final = re.compile(
    r"(?i)\w*(?:variables|envvars|environment|environmentmap|arguments|headers|headerparameters"
    r"|connectionproperties|optionsettings|querystringparameters|bodyparameters|requestparameters)|env"
)
"""A map or a list of pairs, whose names are shown."""
_TEXT: Final = re.compile(
    r"(?i)\w*(?:userdata(?:override)?|headervalue|commands?|commandline|entrypoint|buildspec|functioncode"
    r"|functionpayload|(?:launch|executable|sparksubmit|sparksql)parameters)|input|inputtemplate|inlinecode"
    r"|(?:exec)?args|script(?:body)?|afterconnectscript|userparameters|environmentvariablesoverride"
)
"""A text, a list of words, or a document of the user's own."""
_OTHER_PATHS: Final = {
    "AWS::Amplify::App": (("CustomHeaders",),),
    "AWS::AppSync::FunctionConfiguration": (("Code",),),
    "AWS::AppSync::Resolver": (("Code",),),
    "AWS::Batch::JobDefinition": (("Parameters",),),
    "AWS::CloudFormation::Stack": (("Parameters",),),
    "AWS::CloudFormation::StackSet": (("Parameters",), ("StackInstancesGroup", "ParameterOverrides")),
    "AWS::ImageBuilder::Component": (("Data",),),
    "AWS::SSM::Association": (("Parameters",),),
    "AWS::SageMaker::NotebookInstanceLifecycleConfig": (("OnCreate", "Content"), ("OnStart", "Content")),
    "AWS::SageMaker::StudioLifecycleConfig": (("StudioLifecycleConfigContent",),),
    "AWS::ServiceCatalog::CloudFormationProvisionedProduct": (("ProvisioningParameters",),),
}
"""Scripts and arguments whose names mean something else in other types."""
_OWN_OPTIONS: Final = (":application:environment", ":parameter", ":customoption")
"""The ends of the Beanstalk namespaces that hold the application's variables."""
_DESCRIPTION: Final = re.compile(r"(?i)\w*(?:description|comment|notes)|groupdesc")
_STATE_MACHINES: Final = ("AWS::StepFunctions::StateMachine", "AWS::Serverless::StateMachine")
_DEFINITIONS: Final = ("Definition", "DefinitionString")
_PAYLOADS: Final = frozenset(
    {
        *("Arguments", "Assign", "BatchInput", "Cause", "Comment", "ItemSelector", "Items", "Output"),
        *("Parameters", "Result", "ResultSelector"),
    }
)
"""The fields of the Amazon States Language that have data or prose, and do not control the flow."""
_PATH: Final = r"(?:\.[\w-]+|\[[\d*]+\])*"
_JSON_PATH: Final = re.compile(rf"\$(?:\$|\w*){_PATH}")
_JSONATA_PATH: Final = re.compile(rf"\{{%\s*\$\w+{_PATH}\s*%\}}")
_MAX_DEPTH: Final = 10


@lru_cache(maxsize=4096)
def is_free_text(resource_type: str, path: PropertyPath) -> bool:
    """Return whether the scalar at a path is free text. In `path`, each list element is an index."""
    if _is_prose(resource_type, path):
        return True
    names = tuple(step for step in path if isinstance(step, str))
    for marked in (*list_sensitive_paths(resource_type), *_OTHER_PATHS.get(resource_type, ())):
        if names[: len(marked)] == marked:  # The API's map can be a list of pairs in a template.
            is_pair = names != marked and isinstance(path[-2], int) and isinstance(path[-1], str)
            return not is_pair or is_value_field(names[-1])

    shape = _get_root(resource_type)
    for depth, step in enumerate(path, 1):
        if isinstance(step, int):
            shape = shape.element
            continue
        if step.lower().endswith("tags"):
            return False  # A tag is often named Environment.
        shape = shape.get_field(step)
        if shape.properties or shape.enum:
            continue
        if _COLLECTION.fullmatch(step) and _is_entry(step, shape, path[depth:]):
            return True
        if _TEXT.fullmatch(step) and not shape.element.properties:
            return True
    return False


def is_definition(resource_type: str, path: PropertyPath) -> bool:
    """Return whether a path is that of a state machine's whole definition, which can be a JSON text."""
    return resource_type in _STATE_MACHINES and len(path) == 1 and path[0] in _DEFINITIONS


def selects_data(resource_type: str, path: PropertyPath, value: Any) -> bool:
    """Match a value in a state's payload that only says where data is, such as `$.order.id`."""
    if not (isinstance(value, str) and is_definition(resource_type, path[:1])):
        return False
    pattern = _JSON_PATH if str(path[-1]).endswith(".$") else _JSONATA_PATH
    return bool(pattern.fullmatch(value))


def _is_prose(resource_type: str, path: PropertyPath) -> bool:
    if is_definition(resource_type, path[:1]):
        return len(path) == 1 or _is_payload(path[1:])
    if "SecurityGroup" in resource_type:
        return False  # On-call judges an open port by its description.
    # In a list, it describes an element, such as an entry of a prefix list.
    is_own = all(isinstance(step, str) and not step.lower().endswith("tags") for step in path[:-1])
    return is_own and bool(path) and bool(_DESCRIPTION.fullmatch(str(path[-1])))


def _is_payload(steps: PropertyPath) -> bool:
    is_state_name = False
    for step in steps:
        if step in _PAYLOADS and not is_state_name:
            return True
        is_state_name = step == "States" and not is_state_name
    return False


def is_exempt(element: Mapping[str, Any]) -> bool:
    """Match a pair whose value is no free text: a secret's name, or a Beanstalk option that AWS defines."""
    namespace = element.get("Namespace")
    if isinstance(namespace, str) and "OptionName" in element:
        return not namespace.endswith(_OWN_OPTIONS)
    return names_a_secret(element)


def to_position(resource_type: str, path: PropertyPath) -> PropertyPath:
    """Return a finding's path with an index in place of each list element's key."""
    shape = _get_root(resource_type)
    steps: list[str | int] = []
    for step in path:
        if isinstance(step, int) or ("array" in shape.json_types and "object" not in shape.json_types):
            steps.append(0)
            shape = shape.element
        else:
            steps.append(step)
            shape = shape.get_field(step)
    return tuple(steps)


@lru_cache(maxsize=4096)
def has_free_text(resource_type: str, name: str) -> bool:
    """Return whether the schema has a position anywhere in a top-level property."""
    return _has_position(resource_type, name, is_free_text)


@lru_cache(maxsize=4096)
def has_prose(resource_type: str, name: str) -> bool:
    """Like `has_free_text`, for prose alone."""
    return _has_position(resource_type, name, _is_prose)


def _has_position(resource_type: str, name: str, matches: Callable[[str, PropertyPath], bool]) -> bool:
    def search(shape: Shape, path: PropertyPath) -> bool:
        if "array" in shape.json_types:
            return len(path) < _MAX_DEPTH and search(shape.element, (*path, 0))
        if shape.properties:
            names = shape.properties if len(path) < _MAX_DEPTH else ()
            return any(search(shape.get_field(key), (*path, key)) for key in names)
        is_map = shape.json_types != ("string",) and matches(resource_type, (*path, "key"))
        return is_map or matches(resource_type, path)

    return search(_get_root(resource_type).get_field(name), (name,))


def _get_root(resource_type: str) -> Shape:
    """Without a schema, the names alone decide."""
    schema = get_schema(resource_type)
    if schema is None:
        return Shape()
    return schema.root


def _is_entry(name: str, shape: Shape, rest: PropertyPath) -> bool:
    """Return whether a path inside a collection leads to a value, and not to its name or a setting."""
    if not rest:  # A map that is written as JSON text, as in a CodePipeline action.
        return "object" in shape.json_types or name.lower().endswith("environmentvariables")
    if isinstance(rest[0], str):
        return shape.known or name.lower() != "environment"
    if len(rest) == 1:
        return not name.lower().endswith("headers")  # A list of headers has only their names.
    return isinstance(rest[1], str) and is_value_field(rest[1])
