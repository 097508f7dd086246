"""Runs the quota checks in a team's own app, whose call of `synth` is not ours."""

from collections.abc import Collection
from pathlib import Path

import aws_cdk as cdk
import jsii

from .quotas import list_violations


@jsii.implements(cdk.IPolicyValidationPlugin)
class QuotaPlugin:
    """Fails the synthesis if a template below one of the app's children `own_ids` exceeds a quota."""

    def __init__(self, own_ids: Collection[str]) -> None:
        self._own_ids = own_ids

    @property
    def name(self) -> str:
        return "Driftwarden"

    @property
    def version(self) -> str | None:
        return None

    @property
    def rule_ids(self) -> list[str] | None:
        return None

    def validate(self, context: cdk.IPolicyValidationContext) -> cdk.PolicyValidationPluginReport:
        paths = [
            Path(stack.template_path)
            for stack in context.stack_templates
            if stack.stack_construct_path.partition("/")[0] in self._own_ids
        ]
        violations = [
            cdk.PolicyViolation(
                rule_name="Quota",
                description=text,
                severity="error",
                violating_resources=[cdk.PolicyViolatingResource(locations=[])],
            )
            for text in list_violations(paths)
        ]
        return cdk.PolicyValidationPluginReport(success=not violations, violations=violations)
