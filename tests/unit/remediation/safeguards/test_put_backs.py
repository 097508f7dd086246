"""Which removals wait for a put-back."""

from typing import Any

from driftwarden.core.model import ABSENT, Properties, PropertyPath
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.remediation.model.items import PlannedChange
from driftwarden.remediation.model.status import RevertStatus
from driftwarden.remediation.safeguards.put_backs import PutBackTracker
from tests.support.scanners import make_record
from tests.support.tables import table

Item = tuple[str, PlannedChange]

READ = {"Effect": "Allow", "Action": "s3:GetObject", "Resource": "*"}
WRITE = {**READ, "Action": "s3:PutObject"}
ALLOWS = {"Statement": [READ]}
DENIES = {"Statement": [{**READ, "Effect": "Deny"}]}
RESOURCES: dict[str, tuple[str, Properties]] = {
    "Role": ("IAM::Role", {"ManagedPolicyArns": ["managed"]}),
    "OtherRole": ("IAM::Role", {}),
    "Policy": ("IAM::Policy", {"PolicyName": "app", "Roles": ["role"], "PolicyDocument": ALLOWS}),
    "Managed": ("IAM::ManagedPolicy", {}),
    "Unknown": ("Test::Thing", {}),
    "Function": ("Lambda::Function", {}),
    "Permission": (
        "Lambda::Permission",
        {"FunctionName": "function", "Action": "lambda:InvokeFunction", "Principal": "s3.amazonaws.com"},
    ),
    "Api": ("ApiGatewayV2::Api", {}),
    "OtherApi": ("ApiGatewayV2::Api", {}),
    "Route": ("ApiGatewayV2::Route", {"ApiId": "api"}),
}
CONTEXT = ComparisonContext(
    region="eu-west-1",
    account_id="111122223333",
    siblings={
        name: make_record(kind, properties, logical_id=name, physical_id=name.lower())
        for name, (kind, properties) in RESOURCES.items()
    },
)


def make_item(location: str, live: Any = ABSENT, to: Any = ABSENT) -> Item:
    name, _, path = location.partition(":")
    sides = {side: value for side, value in {"from": live, "to": to}.items() if value is not ABSENT}
    return name, PlannedChange.model_validate({"path": path, **sides})


ADDED_POLICY = make_item("Role:Policies.fix", ALLOWS)
LOST_POLICY = make_item("Role:Policies.app", to=ALLOWS)
ADDED_STATEMENT = make_item("Policy:PolicyDocument", {"Statement": [READ, WRITE]}, ALLOWS)
LOST_PERMISSION = make_item("Permission", to={"Action": "lambda:InvokeFunction"})
EDITED_ROUTE = make_item("Route:AuthorizerId", "added", "declared")
LOST_DENIAL = make_item("Role:Policies.app", to=DENIES)


@table(
    "removal, put_back, waits",
    {
        "same list": (ADDED_POLICY, LOST_POLICY, True),
        "alternative list": (ADDED_POLICY, make_item("Role:ManagedPolicyArns.a", to="a"), True),
        "unrelated property": (make_item("Role:Description", "added"), LOST_POLICY, False),
        "another role": (make_item("OtherRole:Policies.fix", ALLOWS), LOST_POLICY, False),
        "resource left the stack": (ADDED_POLICY, make_item("Gone:Policies.app", to=ALLOWS), False),
        "tags": (make_item("Role:Tags.a", "added"), make_item("Role:Tags.b", to="declared"), False),
        "grant for a denial": (ADDED_POLICY, LOST_DENIAL, False),
        "AWS managed grant for a denial": (
            make_item("Role:ManagedPolicyArns.a", "arn:aws:iam::aws:policy/ReadOnlyAccess"),
            LOST_DENIAL,
            False,
        ),
        "AWS managed denial for a denial": (
            make_item("Role:ManagedPolicyArns.a", "arn:aws:iam::aws:policy/AWSDenyAll"),
            LOST_DENIAL,
            True,
        ),
        "list that only shrinks": (make_item("Role:ManagedPolicyArns", ["a", "b"], ["a"]), LOST_POLICY, True),
        "number": (make_item("Role:MaxSessionDuration", 7200), LOST_POLICY, False),
        "list that also gains": (make_item("Role:ManagedPolicyArns", ["b"], ["a"]), LOST_POLICY, False),
        "policy is attached again": (ADDED_POLICY, make_item("Policy:Roles", [], ["role"]), True),
        "managed policy is attached again": (ADDED_POLICY, make_item("Managed:Roles", [], ["role"]), True),
        "type without a declaration": (ADDED_POLICY, make_item("Unknown:Roles", [], ["role"]), False),
        "statement is restored": (ADDED_POLICY, make_item("Policy:PolicyDocument", to=ALLOWS), True),
        "policy that the role names": (ADDED_POLICY, make_item("Managed:PolicyDocument", to=ALLOWS), True),
        "setting of that policy": (ADDED_POLICY, make_item("Managed:Description", to="declared"), False),
        "statement for its role's policy": (ADDED_STATEMENT, LOST_POLICY, True),
        "statement for another role's policy": (
            ADDED_STATEMENT,
            make_item("OtherRole:Policies.app", to=ALLOWS),
            False,
        ),
        "child of the same collection": (
            make_item("Function:Permissions.fix", "added"),
            LOST_PERMISSION,
            True,
        ),
        "child of another collection": (make_item("Function:Aliases.fix", "added"), LOST_PERMISSION, False),
        "child in use": (make_item("Api:Authorizers.added", "added"), EDITED_ROUTE, True),
        "unused child": (make_item("Api:Authorizers.unused", "unused"), EDITED_ROUTE, False),
        "same name in another parent": (
            make_item("OtherApi:Authorizers.added", "added"),
            EDITED_ROUTE,
            False,
        ),
    },
)
def test_removal_waits_for_what_it_may_replace(removal: Item, put_back: Item, waits: bool) -> None:
    tracker = PutBackTracker(CONTEXT, [removal, put_back])
    tracker.record(put_back[0], RevertStatus.FAILED, [])
    assert bool(tracker.find_blocked(removal[0])) is waits


@table(
    "name, status, remaining, is_blocked",
    {
        "confirmed": ("Role", RevertStatus.REVERTED, [], False),
        "unconfirmed": ("Role", RevertStatus.UNCONFIRMED, [("Policies", "app")], True),
        "another path failed": ("Role", RevertStatus.FAILED, [("Description",)], False),
        "another resource failed": ("OtherRole", RevertStatus.FAILED, [], False),
    },
)
def test_only_its_failed_put_back_blocks_a_removal(
    name: str, status: RevertStatus, remaining: list[PropertyPath], is_blocked: bool
) -> None:
    tracker = PutBackTracker(CONTEXT, [ADDED_POLICY, LOST_POLICY])
    tracker.record(name, status, remaining)
    assert bool(tracker.find_blocked("Role")) is is_blocked
    assert tracker.find_blocked("OtherRole") == {}
