"""The configuration whose roles the IAM simulator evaluates."""

from pathlib import Path

import pytest

from scripts.synthesis import synthesize
from tests.support.infra.simulator import REGION
from tests.support.infra.update_targets import arn
from tests.support.workers import build_once

ROLE = arn("iam:role/service-role/worker")
EXTRA = ["iam:PassRole", "lambda:PutProvisionedConcurrencyConfig"]
REVERTS = f"revert = true\nextra_write_actions = {EXTRA}\npass_roles = ['{ROLE}']"
ORGANIZATION, UNIT = "o-abcdefghij", "ou-abcd-11111111"
CONFIG = f"""
[defaults]
deployment = "Driftwarden-staging"
[[stacks]]
name = "Default"
region = "{REGION}"
source = "cdkd"
watch_events = true
{REVERTS}
[[stacks]]
name = "Configured"
region = "us-gov-east-1"
source = "cdkd"
resource_types = ["AWS::IAM::Role"]
extra_read_actions = ["ssm:GetParameter"]
secrets = ["{arn("ssm:parameter/listed")}", "{arn("secretsmanager:secret:listed")}"]
secret_kms_key_arns = ["{arn("kms:key/listed")}"]
[[stacks]]
name = "Member"
region = "{REGION}"
source = "cdkd"
role_arn = "{arn("iam:role/driftwarden-reader")}"
revert_role_arn = "{arn("iam:role/driftwarden-reverter")}"
extra_read_actions = ["glue:GetPartitions"]
{REVERTS}
[[stacks]]
name = "Default"
region = "{REGION}"
source = "cloudformation"
resource_types = ["AWS::SQS::Queue"]
revert = true
[[fleets]]
name = "all"
source = "cloudformation"
extra_read_actions = ["glue:GetPartitions"]
{REVERTS}
[[fleets]]
name = "organization"
organization_id = "{ORGANIZATION}"
revert_units = ["{UNIT}"]
revert = true
extra_write_actions = ["iot:UpdateThing"]
"""


@pytest.fixture(scope="module")
def assembly(tmp_path_factory: pytest.TempPathFactory) -> Path:
    def make(folder: Path) -> None:
        folder.with_suffix(".toml").write_text(CONFIG)
        synthesize(folder.with_suffix(".toml"), folder)

    return build_once(tmp_path_factory, "simulated", make)
