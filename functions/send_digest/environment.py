"""The environment variables of the digest function."""

from pydantic import Field, Json

from driftwarden.core.json_model import JsonModel
from runtime.environment import FunctionEnvironment
from runtime.settings_layer import read_settings_layer


class DigestSettings(JsonModel):
    """The settings that can be too large for a variable.

    Attributes:
        stacks: The `build_stack_path` of each listed stack.
        owners: Those that have a topic.
    """

    stacks: frozenset[str]
    owners: frozenset[str]


class DigestEnvironment(FunctionEnvironment):
    """`fleets` has the names of the deployment's fleets."""

    alerts_topic_arn: str = Field(alias="ALERTS_TOPIC_ARN", pattern=r"^arn:[^:]+:sns:[^:]+:[^:]+:.+$")
    chat_topic_arn: str = Field(alias="CHAT_TOPIC_ARN", default="")
    owner_topics: str = Field(alias="OWNER_TOPICS", default="")
    fleets: Json[list[str]] = Field(alias="DIGEST_FLEETS", default=[])
    settings: Json[DigestSettings] = Field(
        alias="DIGEST_SETTINGS", default_factory=read_settings_layer, validate_default=True
    )
