"""AWS Budgets."""

from driftwarden.core.model import ABSENT
from driftwarden.resources.spec.citations import NOT_IN_RESPONSE
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.controllers import ControlledValue, accept_if, get_setting
from driftwarden.resources.spec.prop import TERRAFORM_SET, Prop
from driftwarden.resources.spec.types import ResourceType


def _is_adjusted_limit(value: ControlledValue) -> bool:
    """Match the undeclared limit of an auto-adjusting or planned budget."""
    if value.declared is not ABSENT:
        return False
    paths = ("Budget.AutoAdjustData", "Budget.PlannedBudgetLimits")
    return any(get_setting(value.record, path) is not ABSENT for path in paths)


BUDGET = ResourceType(
    name="AWS::Budgets::Budget",
    properties={
        "Budget.BudgetLimit": Prop(
            rewritten_reason="an auto-adjusting budget resets it each period",
            evidence="AutoAdjustData reference",
            controlled_by=accept_if(_is_adjusted_limit),
        ),
        "Budget.FilterExpression.And": Prop(kind=ComparisonKind.SET, evidence="Expression reference"),
        "Budget.FilterExpression.Or": Prop(kind=ComparisonKind.SET, evidence="Expression reference"),
        "Budget.TimePeriod.End": Prop(kind=ComparisonKind.INSTANT, evidence="TimePeriod reference"),
        "Budget.TimePeriod.Start": Prop(kind=ComparisonKind.INSTANT, evidence="TimePeriod reference"),
        "NotificationsWithSubscribers": Prop(
            unreadable_reason="the Cloud Control read handler does not return it",
            kind=ComparisonKind.SET,
            evidence=NOT_IN_RESPONSE,
        ),
        "NotificationsWithSubscribers.*.Subscribers": TERRAFORM_SET,
    },
)


BUDGETS_ACTION = ResourceType(name="AWS::Budgets::BudgetsAction", properties={"Subscribers": TERRAFORM_SET})
