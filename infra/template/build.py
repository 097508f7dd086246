"""Write the single template and its code archives. `make template` runs this module with the folder."""

from __future__ import annotations

import json
import shutil
import sys
import tempfile
from pathlib import Path
from typing import Any, Final

import aws_cdk as cdk
import click
from cdk_nag import AwsSolutionsChecks

from driftwarden.core.errors import ConfigurationError

from ..assets.bundling import LAMBDA_TARGET, TARGETS, BuildTarget, DependencyBundler, SourceBundler
from ..shared.quotas import check_quotas
from .grants import bind_grants
from .merge import merge_templates
from .names import TEMPLATE_FILE
from .stack import FOUR_EYES_PARAMETER, REVERTS_PARAMETER, TemplateStack

REVERTS_CONDITION: Final = "RevertsEnabled"
FOUR_EYES_CONDITION: Final = "FourEyesEnabled"
FUNCTIONS_ARCHIVE: Final = "functions.zip"
DEPENDENCIES_ARCHIVE: Final = "dependencies.zip"


def write_template(folder: Path, target: BuildTarget = LAMBDA_TARGET) -> None:
    """Write the template and the two archives that it refers to by relative path. Prints each step.

    Raises:
        ConfigurationError: The template exceeds an AWS quota.
    """
    folder.mkdir(parents=True, exist_ok=True)
    click.echo(f"Writing {folder / TEMPLATE_FILE} ...")
    (folder / TEMPLATE_FILE).write_text(json.dumps(build_template(target), indent=1) + "\n", encoding="utf-8")
    check_quotas(folder)
    write_archives(folder, target)


def write_archives(folder: Path, target: BuildTarget) -> None:
    """Write the archives of the functions and of their dependencies. Prints each step."""
    for name, write_bundle in (
        (FUNCTIONS_ARCHIVE, SourceBundler(target).try_bundle),
        (DEPENDENCIES_ARCHIVE, DependencyBundler(target).try_bundle),
    ):
        click.echo(f"Writing {folder / name} ...")
        with tempfile.TemporaryDirectory() as bundle:
            write_bundle(bundle)
            shutil.make_archive(str(folder / Path(name).stem), "zip", bundle)


def build_template(target: BuildTarget) -> dict[str, Any]:
    """Return the template. `aws cloudformation package` or SAM replaces its paths with S3 locations."""
    with_reverts = merge_templates(
        _synthesize(target, revert=True, four_eyes=True),
        _synthesize(target, revert=True, four_eyes=False),
        FOUR_EYES_CONDITION,
    )
    without_reverts = _synthesize(target, revert=False, four_eyes=True)
    template = merge_templates(with_reverts, without_reverts, REVERTS_CONDITION)
    template["Conditions"] = {
        **template.get("Conditions", {}),
        REVERTS_CONDITION: {"Fn::Not": [{"Fn::Equals": [{"Ref": REVERTS_PARAMETER}, "no"]}]},
        FOUR_EYES_CONDITION: {"Fn::Equals": [{"Ref": FOUR_EYES_PARAMETER}, "yes"]},
    }
    # W3002 warns that the template must be packaged.
    template["Metadata"] = {"cfn-lint": {"config": {"ignore_checks": ["W3002"]}}}
    return template


def _synthesize(target: BuildTarget, *, revert: bool, four_eyes: bool) -> dict[str, Any]:
    """Synthesize one variant, with the paths of the archives in place of the CDK's assets."""
    flags = json.loads((Path(__file__).parents[1] / "cdk.json").read_text(encoding="utf-8"))["context"]
    with tempfile.TemporaryDirectory() as assembly:
        app = cdk.App(
            outdir=assembly,
            context={**flags, "aws:cdk:bundling-stacks": []},
            analytics_reporting=False,
            # The tests lint the merged template instead.
            builtin_cloud_formation_validation=False,
        )
        cdk.Validations.of(app).add_plugins(AwsSolutionsChecks(app))
        stack = TemplateStack(app, target=target, revert=revert, four_eyes=four_eyes)
        app.synth()
        template: dict[str, Any] = json.loads(Path(assembly, stack.template_file).read_text(encoding="utf-8"))

    for name, resource in template["Resources"].items():
        if resource["Type"] == "AWS::Lambda::Function":
            resource["Properties"]["Code"] = FUNCTIONS_ARCHIVE
        elif resource["Type"] == "AWS::Lambda::LayerVersion" and name.startswith("Dependencies"):
            resource["Properties"]["Content"] = DEPENDENCIES_ARCHIVE
    bind_grants(template)
    return template


def main(folder: str, target: str) -> None:
    """Write the template for a target, `lambda` or `local`."""
    try:
        write_template(Path(folder), TARGETS[target])
    except ConfigurationError as error:
        sys.exit("\n".join(error.lines))


if __name__ == "__main__":
    main(*sys.argv[1:])
