"""The names of the resources that one smoke test creates."""

import re
import secrets
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

from driftwarden.core.arns import parse_arn
from driftwarden.core.errors import UsageError
from driftwarden.deployment.lookup import INITIAL_SCANNER_STACKS

NAME_PATTERN: Final = r"dw(?:smoke|sample|access)-[0-9a-f]{10}"
"""Matches the start of the name of each stack of any run."""
REVISION_PARAMETER: Final = "SmokeRevision"
"""A parameter of the main stack, and the executor's environment variable that has its value."""
_NO_EMAIL: Final = "nobody@example.edu"
"""IANA reserves this domain, so the subscriptions stay pending. A deploy would refuse example.com."""
_LISTED_STACK: Final = """
[[stacks]]
name = "{name}"
region = "{region}"
source = "cloudformation"
revert = true
"""


@dataclass(frozen=True, slots=True)
class RunNames:
    """Names derived from a random id. The cleanup deletes nothing that these names do not identify.

    The stacks have different prefixes, because a deployment protects the resources that are named after it.

    Raises:
        UsageError: The id is malformed.
    """

    run_id: str = field(default_factory=lambda: secrets.token_hex(5))

    def __post_init__(self) -> None:
        if not re.fullmatch(r"[0-9a-f]{10}", self.run_id):
            raise UsageError(f"{self.run_id} is not the id of a smoke test, which has 10 hexadecimal digits.")

    @property
    def deployment(self) -> str:
        return f"dwsmoke-{self.run_id}"

    @property
    def sample(self) -> str:
        """The stack that is edited, and most of its resources."""
        return f"dwsample-{self.run_id}"

    @property
    def network(self) -> str:
        """The stack of `templates/network.yaml`, and the value of its resources' tag."""
        return f"{self.sample}-network"

    @property
    def imported(self) -> str:
        """The stack that is created by an import, and its log group."""
        return f"{self.sample}-import"

    @property
    def probe(self) -> str:
        """The stack of `templates/probe.yaml`, and its bucket."""
        return f"{self.sample}-probe"

    @property
    def control(self) -> str:
        """The log group that is edited through Cloud Control. It has no stack."""
        return f"{self.sample}-control"

    @property
    def denied(self) -> str:
        """The schedule whose role may not invoke its target. It has no stack."""
        return f"{self.sample}-denied"

    @property
    def access(self) -> str:
        """The stack of `templates/access.yaml`."""
        return f"dwaccess-{self.run_id}"

    @property
    def viewer(self) -> str:
        return f"{self.access}-viewer"

    @property
    def responder(self) -> str:
        return f"{self.access}-responder"

    @property
    def requester(self) -> str:
        return f"{self.access}-requester"

    @property
    def approver(self) -> str:
        return f"{self.access}-approver"

    @property
    def release(self) -> str:
        """The role that uploads code, as a pipeline would."""
        return f"{self.access}-release"

    @property
    def fleets(self) -> str:
        """The deployment's stack for its fleet."""
        return f"{self.deployment}-fleets"

    @property
    def deployment_stacks(self) -> tuple[str, ...]:
        """The stacks that the deployment can have, with the main one last. A hash selects the scanner's."""
        numbers = range(1, INITIAL_SCANNER_STACKS + 1)
        return *(f"{self.deployment}-scanners-{number}" for number in numbers), self.fleets, self.deployment

    @property
    def stacks(self) -> tuple[str, ...]:
        """All stacks, in an order in which they can be deleted."""
        return self.access, *self.deployment_stacks, self.sample, self.network, self.imported, self.probe

    @property
    def cleanup_command(self) -> str:
        return f'make smoke ARGS="--cleanup {self.run_id}"'

    def format_config(self, caller_arn: str, region: str, listed: Sequence[str], email: str = "") -> str:
        """Return the text of the deployment's configuration file, which allows reverts of `listed` stacks."""
        partition, _, _, account, _ = parse_arn(caller_arn)
        sts = f"arn:{partition}:sts::{account}"
        template = Path(__file__).with_name("templates") / "watched-stacks.toml"
        text = template.read_text(encoding="utf-8")
        text = text.format(names=self, sts=sts, region=region, email=email or _NO_EMAIL)
        return text + "".join(_LISTED_STACK.format(name=name, region=region) for name in listed)
