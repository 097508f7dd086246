"""AWS Budgets."""

from __future__ import annotations

from driftwarden.resources.comparing import Kind
from driftwarden.resources.sources import TERRAFORM, UNANSWERED
from driftwarden.resources.spec import Prop, ResourceType

BUDGET = ResourceType(
    name="AWS::Budgets::Budget",
    properties={
        "Budget.BudgetLimit": Prop(
            rewritten="an auto-adjusting budget resets it each period",
            evidence="AutoAdjustData reference",
        ),
        "Budget.FilterExpression.And": Prop(kind=Kind.SET, evidence="Expression reference"),
        "Budget.FilterExpression.Or": Prop(kind=Kind.SET, evidence="Expression reference"),
        "Budget.TimePeriod.End": Prop(kind=Kind.INSTANT, evidence="TimePeriod reference"),
        "Budget.TimePeriod.Start": Prop(kind=Kind.INSTANT, evidence="TimePeriod reference"),
        "NotificationsWithSubscribers": Prop(
            unread="the Cloud Control read handler does not return it",
            held=True,
            kind=Kind.SET,
            evidence=UNANSWERED,
        ),
        "NotificationsWithSubscribers.*.Subscribers": Prop(kind=Kind.SET, evidence=TERRAFORM),
    },
)


BUDGETS_ACTION = ResourceType(
    name="AWS::Budgets::BudgetsAction",
    properties={
        "Subscribers": Prop(kind=Kind.SET, evidence=TERRAFORM),
    },
)


TYPES = (BUDGET, BUDGETS_ACTION)
