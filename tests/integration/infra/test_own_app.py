"""`add_driftwarden` in a team's own CDK app."""

import json
import re

import pytest

from driftwarden.core.errors import ConfigurationError
from scripts.synthesis import EXAMPLE, SynthesizedApp
from tests.support.infra.deploy_command import SHOP

TEAM_FLAGS = {"@aws-cdk/aws-iam:minimizePolicies": False, "@aws-cdk/core:enablePartitionLiterals": False}


@pytest.fixture
def app(tmp_path):
    import aws_cdk as cdk

    context = {**TEAM_FLAGS, "aws:cdk:bundling-stacks": []}
    return cdk.App(outdir=str(tmp_path / "out"), context=context, builtin_cloud_formation_validation=False)


def test_templates_equal_those_of_deploy_whatever_flags_the_team_has(app, example, monkeypatch, tmp_path):
    from driftwarden_cdk.app import add_driftwarden

    monkeypatch.setattr("driftwarden_cdk.app.reject_placeholders", lambda _: None)
    add_driftwarden(app, EXAMPLE)
    app.synth()
    own = SynthesizedApp(tmp_path / "out")
    assert len(own.templates) > 2
    assert own.templates == example.templates


def test_exceeded_quota_fails_the_synthesis_but_the_teams_stacks_are_not_checked(app, write_config, capfd):
    import aws_cdk as cdk

    from driftwarden_cdk.app import add_driftwarden

    team = cdk.Stack(app, "Team")
    for number in range(201):
        cdk.CfnOutput(team, f"Output{number}", value="x")
    secrets = [f"arn:aws:secretsmanager:eu-west-1:210987654321:secret:{'s' * 90}{n}" for n in range(600)]
    add_driftwarden(app, write_config(f"{SHOP}secrets = {json.dumps(secrets)}\n"))
    with pytest.raises(RuntimeError) as raised:
        app.synth()
    report = f"{raised.value}{capfd.readouterr().err}"
    assert re.search(r"Driftwarden-scanners-\d+: .* exceeds the quota .*use patterns in secrets", report)
    assert "outputs per template" not in report


def test_example_values_are_refused(app, write_config):
    from driftwarden_cdk.app import add_driftwarden

    with pytest.raises(ConfigurationError, match=r"example\.com is a placeholder"):
        add_driftwarden(app, write_config(f'[defaults]\nalert_subscriptions = ["ops@example.com"]\n{SHOP}'))


@pytest.mark.parametrize("kind", ["Stage", "Stack"])
def test_other_parent_is_refused_with_the_reason(app, write_config, kind):
    import aws_cdk as cdk

    from driftwarden_cdk.app import add_driftwarden

    with pytest.raises(ConfigurationError, match="would rename its stacks"):
        add_driftwarden(getattr(cdk, kind)(app, "Prod"), write_config(SHOP))
