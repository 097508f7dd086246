"""Salts a plan with free text, because everyone sees its id (see `gate/hidden_plans.py`)."""

from driftwarden.core.value_key import ValueKey
from driftwarden.remediation.model.plan import PlanContent
from driftwarden.scan.resource.result import EvaluatedResource
from driftwarden.scan.stack import StackScanDetails
from driftwarden.secrets.by_form.text_positions import has_free_text


def add_salt(plan: PlanContent, scan: StackScanDetails, key: ValueKey) -> PlanContent:
    """Return the final plan with a `salt` if it needs one. The same plan always gets the same salt."""
    listed = {entry.logical_id for entry in (*plan.resources, *plan.refused, *plan.removals)}
    results = [result for result in scan.results if plan.linked_hashes or result.record.logical_id in listed]
    if not any(map(_has_free_text, results)):
        return plan
    return plan.model_copy(update={"salt": key.sign(plan.id)})


def _has_free_text(result: EvaluatedResource) -> bool:
    """A plan has a hash of all live properties, even of those that it does not revert."""
    is_live = any(has_free_text(result.record.resource_type, name) for name in result.compared.live or ())
    return is_live or any(finding.value_key for finding in result.findings)
