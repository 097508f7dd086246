"""IAM statements that the responder policy and the function of the `respond` state machine share."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Self

import aws_cdk as cdk
from aws_cdk import aws_iam as iam

from driftwarden.core.deployment_outputs import RESPOND_MACHINE_SUFFIX
from driftwarden.core.stacks import SourceKind
from driftwarden.state.keys import ControlKeys, StateKeys

from ..config.tables import ScheduledFleet, WatchedStack
from .cloudformation import ANY_STACK
from .principals import allow_key_use


@dataclass(frozen=True, slots=True)
class RespondMachine:
    """The fixed name and the ARNs of a deployment's `respond` state machine."""

    deployment: str

    @property
    def name(self) -> str:
        return f"{self.deployment}{RESPOND_MACHINE_SUFFIX}"

    @property
    def arn(self) -> str:
        return format_states_arn("stateMachine", self.name)

    @property
    def executions(self) -> str:
        """ARN pattern of all its executions."""
        return format_states_arn("execution", f"{self.name}:*")


def format_states_arn(kind: str, name: str) -> str:
    """Return the ARN of a `stateMachine` or an `execution` in the deployment's account and region."""
    return f"arn:{cdk.Aws.PARTITION}:states:{cdk.Aws.REGION}:{cdk.Aws.ACCOUNT_ID}:{kind}:{name}"


@dataclass(frozen=True, slots=True)
class ResponseStore:
    """Where acceptances and a rule file are stored: the control bucket, or a prefix of a cdkd state bucket.

    Attributes:
        bucket: ARN of the bucket.
        objects: ARN patterns of the rule file and the acceptances.
        key: ARN of the bucket's KMS key, if its use must be granted.
        table: Name of the first stack or fleet that uses a state bucket's prefix.
    """

    bucket: str
    objects: tuple[str, ...]
    key: str | None
    table: str = ""

    @classmethod
    def for_control_bucket(cls, bucket: str, key: str | None = None) -> Self:
        return cls(bucket, _list_objects(bucket, ControlKeys(ANY_STACK.account)), key)

    def allow_reads(self) -> Iterator[iam.PolicyStatement]:
        return self._allow([], [], write=False)

    def allow_writes(self) -> Iterator[iam.PolicyStatement]:
        # A write repeats the bucket's encryption in its headers.
        return self._allow(["s3:GetEncryptionConfiguration"], ["s3:PutObject"], write=True)

    def _allow(
        self, bucket_actions: list[str], object_actions: list[str], *, write: bool
    ) -> Iterator[iam.PolicyStatement]:
        # Versions are read because the last valid version of the rule file stays in force.
        yield iam.PolicyStatement(
            actions=[*bucket_actions, "s3:ListBucket", "s3:ListBucketVersions"], resources=[self.bucket]
        )
        yield iam.PolicyStatement(
            actions=["s3:GetObject", "s3:GetObjectVersion", *object_actions], resources=[*self.objects]
        )
        if self.key:
            yield allow_key_use(self.key, "s3", write=write)


def list_state_stores(tables: Iterable[WatchedStack | ScheduledFleet]) -> list[ResponseStore]:
    """Return the stores of this account's cdkd stacks, once for each state bucket and prefix."""
    stores: dict[tuple[str, ...], ResponseStore] = {}
    for table in tables:
        if SourceKind.CDKD not in table.kinds or table.is_remote:
            continue
        name = table.state_bucket or f"cdkd-state-{cdk.Aws.ACCOUNT_ID}"
        bucket = f"arn:{cdk.Aws.PARTITION}:s3:::{name}"
        objects = _list_objects(bucket, StateKeys(table.state_prefix))
        stores.setdefault(objects, ResponseStore(bucket, objects, table.state_kms_key_arn, table.name))
    return list(stores.values())


def _list_objects(bucket: str, keys: ControlKeys | StateKeys) -> tuple[str, ...]:
    return f"{bucket}/{keys.ignore_rules}", f"{bucket}/{keys.build_acceptances_key(ANY_STACK.ref)}"


def allow_describing_deployment(name: str, region: str) -> iam.PolicyStatement:
    """Allow describing the deployment's stacks by name. `region` may be `*`."""
    stacks = f"arn:{cdk.Aws.PARTITION}:cloudformation:{region}:{cdk.Aws.ACCOUNT_ID}:stack/{name}"
    return iam.PolicyStatement(
        actions=["cloudformation:DescribeStacks"], resources=[f"{stacks}/*", f"{stacks}-*/*"]
    )
