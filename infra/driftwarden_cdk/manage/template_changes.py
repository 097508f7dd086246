"""Compares the deployed templates with those that `driftwarden deploy` is about to deploy.

`cdk diff --security-only` looks only at IAM statements and security group rules. It misses a removed
permissions boundary, a weaker approval setting and a new subscriber, so the whole templates are compared.
"""

import difflib
import json
import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

from driftwarden.aws.clients import Clients
from driftwarden.aws.error_codes import format_aws_error
from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.formatting.names import format_count
from driftwarden.state.cloudformation.api import is_missing_stack
from driftwarden.storage.s3 import AWS_ERRORS

Template = dict[str, Any]

_NOT_DEPLOYED: Final = ("REVIEW_IN_PROGRESS", "DELETE_COMPLETE")
"""A stack is `REVIEW_IN_PROGRESS` while it has only a change set, as after a preview."""
_CONCURRENCY: Final = 4
_JSON_STRING: Final = re.compile(r'"(?:[^"\\]|\\.)*"')


@dataclass(frozen=True, kw_only=True)
class StackChange:
    """One of the deployment's stacks, before and after the deploy.

    Attributes:
        deployed: The deployed template. It is empty if the stack is new, or if `error` is set.
        new: The template to deploy. It is empty if the stack will be deleted.
        status: The deployed stack's status, or "" if there is none.
        error: Why the deployed template could not be read, or "".
        has_lost_characters: AWS returned `?` for some characters, which are assumed to be unchanged.
    """

    name: str
    new: Template
    deployed: Template = field(default_factory=dict)
    status: str = ""
    error: str = ""
    has_lost_characters: bool = False

    @property
    def is_unchanged(self) -> bool:
        """Whether the deploy is known to leave the stack as it is."""
        is_known = not (self.error or self._is_unfinished or self.has_lost_characters)
        return is_known and self.deployed == self.new

    @property
    def _is_unfinished(self) -> bool:
        """Whether a failed or running operation may have left resources that differ from the template."""
        return self.status.endswith(("_FAILED", "_IN_PROGRESS"))

    def iter_diff(self) -> Iterator[str]:
        """Yield the lines of a unified diff of the indented templates. The tokens of URLs are not masked yet.

        Each resource is compared like a file of its own. Its header then names the resource, which the few
        lines around a change rarely do, and a template with dozens of similar scanners is compared quickly.
        """
        if self.error:
            return
        before, after = _split(self.deployed), _split(self.new)
        for part in sorted(before.keys() | after.keys()):
            if before.get(part) != after.get(part):
                names = (f"deployed/{self.name}/{part}", f"new/{self.name}/{part}")
                yield from difflib.unified_diff(
                    _indent(before, part), _indent(after, part), *names, lineterm=""
                )

    def describe(self) -> str:
        """Return what happens to a stack that is not unchanged, such as `2 resources changed`."""
        if self.error:
            return f"its deployed template could not be read, so its changes are unknown ({self.error})"
        before = self.deployed.get("Resources", {})
        after = self.new.get("Resources", {})
        if not self.deployed:
            return f"created, with {format_count(len(after), 'resource')}"
        if not self.new:
            return f"deleted, with {format_count(len(before), 'resource')}"

        counts = Counter(_classify_resources(before, after))
        parts = [f"{format_count(count, 'resource')} {verb}" for verb, count in sorted(counts.items())]
        if self.deployed != self.new and not counts:
            parts.append("only its outputs, parameters or description change")
        if self._is_unfinished:
            parts.append(f"it is {self.status}, so its resources may differ from its template")
        if self.has_lost_characters:
            parts.append("AWS does not return its non-ASCII characters, so a change of those is not shown")
        return ", ".join(parts)


def _split(template: Template) -> dict[str, Any]:
    """Return each resource as `Resources/LOGICAL_ID`, and each other section by its name."""
    parts = dict(template)
    for logical_id, resource in parts.pop("Resources", {}).items():
        parts[f"Resources/{logical_id}"] = resource
    return parts


def _indent(parts: Mapping[str, Any], name: str) -> list[str]:
    if name not in parts:
        return []
    return json.dumps(parts[name], indent=2, sort_keys=True, ensure_ascii=False).split("\n")


def _classify_resources(before: Mapping[str, Any], after: Mapping[str, Any]) -> Iterator[str]:
    for logical_id in before.keys() | after.keys():
        if logical_id not in before:
            yield "added"
        elif logical_id not in after:
            yield "removed"
        elif before[logical_id] != after[logical_id]:
            yield "changed"


def compare_stacks(
    clients: Clients, assembly: Path, *, deployed: Iterable[str], parameters: Mapping[str, str]
) -> list[StackChange]:
    """Return the stacks of a cloud assembly, followed by the deployed stacks that it no longer has.

    A request that fails does not raise. It sets the `error` of its stack.

    Args:
        clients: Clients for the deployment's account and region.
        assembly: The folder that `cdk synth` wrote.
        deployed: The names of the deployment's existing stacks.
        parameters: The values that the deploy passes, by parameter name. A value can change a stack without
            changing its template, so the compared templates have it as the parameter's `Value`.
    """
    templates = _load_assembly(assembly)
    for template in templates.values():
        _add_values(template, parameters)
    for name in deployed:
        templates.setdefault(name, {})
    client = clients.retrying_client("cloudformation")

    def compare(name: str) -> StackChange:
        try:
            return _read_stack(client, name, templates[name], parameters)
        except AWS_ERRORS as error:
            if is_missing_stack(error):
                return StackChange(name=name, new=templates[name])
            return StackChange(name=name, new=templates[name], error=format_aws_error(error))

    return map_concurrently(compare, templates, _CONCURRENCY)


def _load_assembly(assembly: Path) -> dict[str, Template]:
    """Read the manifest instead of listing the folder, which keeps the templates of earlier runs."""
    manifest = json.loads((assembly / "manifest.json").read_bytes())
    templates = {}
    for name, artifact in manifest["artifacts"].items():
        if artifact["type"] == "aws:cloudformation:stack":
            templates[name] = json.loads((assembly / artifact["properties"]["templateFile"]).read_bytes())
    return templates


def _read_stack(client: Any, name: str, new: Template, passed: Iterable[str]) -> StackChange:
    stack = client.describe_stacks(StackName=name)["Stacks"][0]
    status = stack["StackStatus"]
    if status in _NOT_DEPLOYED:
        return StackChange(name=name, new=new)
    # boto3 parses a JSON template. Ours are never YAML.
    template = client.get_template(StackName=name).get("TemplateBody")
    if not isinstance(template, dict):
        return StackChange(name=name, new=new, error="it is not JSON, so Driftwarden did not write it")
    values = {entry["ParameterKey"]: entry.get("ParameterValue", "") for entry in stack.get("Parameters", [])}
    _add_values(template, {key: values[key] for key in passed if key in values})
    restored = _restore_characters(template, new)
    return StackChange(
        name=name, new=new, deployed=restored, status=status, has_lost_characters=restored != template
    )


def _restore_characters(deployed: Template, new: Template) -> Template:
    """Return `deployed` with `München` for `M?nchen`, if `new` has that text.

    GetTemplate returns `?` for each non-ASCII character (cloudformation-coverage-roadmap#814). One such tag
    would otherwise seem to change every resource.
    """
    originals = {}
    for text in _JSON_STRING.findall(json.dumps(new, ensure_ascii=False)):
        if not text.isascii():
            originals[text.encode("ascii", "replace").decode()] = text
    body = json.dumps(deployed, ensure_ascii=False)
    restored: Template = json.loads(_JSON_STRING.sub(lambda match: originals.get(match[0], match[0]), body))
    return restored


def _add_values(template: Template, values: Mapping[str, str]) -> None:
    for name, declaration in template.get("Parameters", {}).items():
        if name in values:
            declaration["Value"] = values[name]


def list_resources(templates: Iterable[Template], resource_type: str) -> Iterator[tuple[str, dict[str, Any]]]:
    """Yield the logical id and the properties of each resource of one type."""
    for template in templates:
        for logical_id, resource in template.get("Resources", {}).items():
            if resource.get("Type") == resource_type:
                yield logical_id, resource.get("Properties", {})


def list_variables(templates: Iterable[Template], name: str) -> Iterator[tuple[str, Any]]:
    """Yield the logical id of each Lambda function that has an environment variable, and its value."""
    for logical_id, function in list_resources(templates, "AWS::Lambda::Function"):
        variables = function.get("Environment", {}).get("Variables", {})
        if name in variables:
            yield logical_id, variables[name]
