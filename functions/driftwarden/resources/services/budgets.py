"""AWS Budgets."""

from driftwarden.core.model import ABSENT
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.controllers import accept_if, get_setting
from driftwarden.resources.spec.sources import NOT_IN_RESPONSE
from driftwarden.resources.spec.types import TERRAFORM_SET, Prop, ResourceType

BUDGET = ResourceType(
    name="AWS::Budgets::Budget",
    properties={
        "Budget.BudgetLimit": Prop(
            rewritten_reason="an auto-adjusting budget resets it each period",
            evidence="AutoAdjustData reference",
            controlled_by=accept_if(
                lambda value: (
                    value.declared is ABSENT
                    and any(
                        get_setting(value.record, f"Budget.{name}") is not ABSENT
                        for name in ("AutoAdjustData", "PlannedBudgetLimits")
                    )
                )
            ),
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
