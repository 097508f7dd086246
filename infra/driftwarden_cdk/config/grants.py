"""Settings that extend what the reader role of a stack or fleet may read."""

from collections.abc import Iterable

from pydantic import BaseModel, field_validator

from driftwarden.core.deployment_settings import READER_ROLE_NAME, is_template_reader
from driftwarden.core.settings import TABLE_CONFIG, BucketName

from .fields import KeyArn, ReadAction, SecretArn


class ReadGrants(BaseModel):
    """Permissions in addition to the defaults. For other accounts, they go into the member template."""

    model_config = TABLE_CONFIG

    secrets: list[SecretArn] = []
    """Secrets and SecureString parameters that the scanner may read to resolve dynamic references."""
    secret_kms_key_arns: list[KeyArn] = []
    """Customer managed KMS keys that encrypt `secrets`, Lambda environments or other configuration."""
    asset_buckets: list[BucketName] = []
    """Buckets with function code or definitions, other than the default ones of the CDK, cdkd and SAM."""
    extra_read_actions: list[ReadAction] = []
    """Additional IAM actions for reading resources. The report of a denied read gives the line to add."""

    @field_validator("extra_read_actions")
    @classmethod
    def _refuse_reading_all_secrets(cls, actions: list[str]) -> list[str]:
        if "secretsmanager:getsecretvalue" in map(str.lower, actions):
            raise ValueError(
                "secretsmanager:GetSecretValue would expose every secret; list ARNs in `secrets`"
            )
        return actions

    def require_template_roles(self, role_arns: Iterable[str]) -> None:
        """Raise ValueError if permissions are configured for a role that Driftwarden does not create."""
        configured = [name for name in ReadGrants.model_fields if getattr(self, name)]
        for arn in role_arns:
            if configured and not is_template_reader(arn):
                raise ValueError(
                    f"{', '.join(configured)}: not used with role_arn {arn}, which is not the member "
                    f"template's {READER_ROLE_NAME}; instead, grant this access to that role in its own "
                    "account"
                )
