"""Generate docs/reference/single-template.md."""

from __future__ import annotations

from pathlib import Path
from typing import Any, Final

from infra.assets.bundling import LAMBDA_TARGET
from infra.template.build import build_template

TARGET: Final = Path(__file__).resolve().parents[2] / "docs" / "reference" / "single-template.md"
PAGE: Final = """# Single template reference

<!-- Generated from infra/template by `make schemas`. -->

`make template` builds one CloudFormation template. Its stack is a deployment that watches all stacks of your
account.

## Parameters

Pass parameters to `make install`. Write lists without spaces:

```sh
make install EMAIL=ops@example.com PARAMETERS="Regions=eu-west-1,us-east-1 AllowReverts=yes"
```

| Parameter | Default | Description |
| --- | --- | --- |
{parameters}

## Outputs

To print an output:

```sh
aws cloudformation describe-stacks --stack-name Driftwarden --output text \\
  --query "Stacks[0].Outputs[?OutputKey=='ResponderPolicyArn'].OutputValue"
```

| Output | Description |
| --- | --- |
{outputs}

The stack's other outputs are for the `driftwarden` command.
"""


def render_parameter(name: str, parameter: dict[str, Any]) -> str:
    default = parameter.get("Default")
    if default is None:
        shown = "required"
    elif default:
        shown = f"`{default}`"
    else:
        shown = "empty"
    return f"| `{name}` | {shown} | {parameter['Description']} |"


def render_output(name: str, output: dict[str, Any]) -> str:
    description = output["Description"]
    if "Condition" in output:
        description += " Exists only if reverts are allowed."
    return f"| `{name}` | {description} |"


def render_page(template: dict[str, Any]) -> str:
    """Return the page for a template. It lists only the outputs that have a description."""
    outputs = sorted(template["Outputs"].items())
    return PAGE.format(
        parameters="\n".join(render_parameter(*item) for item in template["Parameters"].items()),
        outputs="\n".join(render_output(name, item) for name, item in outputs if "Description" in item),
    )


def generate() -> dict[Path, bytes]:
    template = build_template(LAMBDA_TARGET)
    return {TARGET: render_page(template).encode()}
