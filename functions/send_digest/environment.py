"""The environment variables of the digest function."""

from pydantic import Field, Json

from driftwarden.core.json_model import JsonModel
from runtime.environment import FunctionEnvironment
from runtime.settings_layer import read_settings_layer


class DigestSettings(JsonModel):
    """The settings that can be too large for a variable.

    Attributes:
        stacks: Whether each listed stack uses chat, by its `build_stack_path`.
        owners: Those that have a topic.
    """

    stacks: dict[str, bool]
    owners: frozenset[str]


class DigestEnvironment(FunctionEnvironment):
    """`fleets` says whether each fleet uses chat, by its name."""

    alerts_topic_arn: str = Field(alias="ALERTS_TOPIC_ARN", pattern=r"^arn:[^:]+:sns:[^:]+:[^:]+:.+$")
    chat_topic_arn: str = Field(alias="CHAT_TOPIC_ARN", default="")
    owner_topics: str = Field(alias="OWNER_TOPICS", default="")
    fleets: Json[dict[str, bool]] = Field(alias="DIGEST_FLEETS", default={})
    settings: Json[DigestSettings] = Field(
        alias="DIGEST_SETTINGS", default_factory=read_settings_layer, validate_default=True
    )
