"""Example of Driftwarden in your own CDK app. Requires `pip install 'driftwarden[infra]'`."""

import aws_cdk as cdk
from aws_cdk import aws_iam as iam
from driftwarden_cdk.library import (
    ApprovalGate,
    DeploymentDefaults,
    DriftScanner,
    FleetScanner,
    ScheduledFleet,
    WatchedStack,
)

app = cdk.App()
stack = cdk.Stack(app, "Operations")
scanner = DriftScanner(
    stack,
    "Drift",
    stacks=[
        WatchedStack(name="Shop", region="eu-central-1", source="cdkd", revert=True, watch_events=True),
        WatchedStack(name="Billing", region="us-east-1", source="cdkd", schedule="rate(6 hours)"),
    ],
    settings=DeploymentDefaults(
        alert_subscriptions=["ops@example.com"], approval_subscriptions=["leads@example.com"]
    ),
)
gate = ApprovalGate(stack, "Reverts", scanner=scanner)
FleetScanner(
    stack, "Others", scanner=scanner, fleets=[ScheduledFleet(name="previews", include=["Preview-*"])]
)
iam.Group(stack, "Developers", managed_policies=[gate.requesters])
iam.Group(stack, "Leads", managed_policies=[gate.approvers])
app.synth()
