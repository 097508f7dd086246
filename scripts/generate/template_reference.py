"""Describe the single template in docs/reference/configuration.md."""

from __future__ import annotations

from typing import Any, Final

from infra.assets.bundling import LAMBDA_TARGET
from infra.template.build import build_template

SECTION: Final = """\
## The single template

`make install` deploys one CloudFormation template, which `make template` builds. Its stack is a deployment
that watches all stacks of your account.

### Parameters

Pass parameters to `make install`. Write lists without spaces:

```sh
make install EMAIL=ops@example.com PARAMETERS="Regions=eu-west-1,us-east-1 AllowReverts=yes"
```

| Parameter | Default | Description |
| --- | --- | --- |
{parameters}

### Outputs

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


def render_template() -> str:
    """Return the section about the template. It lists only the outputs that have a description."""
    template = build_template(LAMBDA_TARGET)
    outputs = sorted(template["Outputs"].items())
    return SECTION.format(
        parameters="\n".join(render_parameter(*item) for item in template["Parameters"].items()),
        outputs="\n".join(render_output(name, item) for name, item in outputs if "Description" in item),
    )
