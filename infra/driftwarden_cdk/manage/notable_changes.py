"""Finds the changes that a person must not overlook in a long diff, such as a removed permissions boundary.

The deployed configuration file is not stored anywhere, so its settings are read from the templates.
"""

import json
import re
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from typing import Any, Final

from driftwarden.core.advice import CONFIRM_EMAIL
from driftwarden.core.formatting.names import format_count, join_names
from driftwarden.core.installation import advise_upgrade, parse_version
from driftwarden.core.property_paths import get_value
from driftwarden.fleet.settings import LISTED_STACK_KEY, SETTINGS_ENV_VAR
from driftwarden.severity.values import to_list
from driftwarden.storage.keys import REPORTS

from ..config.defaults import DeploymentDefaults
from ..config.layout import HUB_REVERTS_PARAMETER
from .permission_summary import ESCALATION, can_change_iam
from .template_changes import StackChange, Template, list_resources, list_variables

_MAX_NAMES: Final = 5
_FLEET_SCOPE: Final = (
    "organization_id",
    "units",
    "revert_units",
    "role_arns",
    "revert_sources",
    "regions",
    "include",
)
"""The settings that decide which stacks a fleet can revert."""
_TOPICS: Final = {
    "AlertsTopic": "alerts",
    "AlarmsTopic": "alarms",
    "UrgentTopic": "urgent alerts",
    "GateApprovalsTopic": "approval requests",
}
"""What an SNS topic carries, by the start of its logical id. The topics of owners have names instead."""


def list_notable_changes(changes: Sequence[StackChange]) -> list[str]:
    """Return a sentence for each such change. The tokens of URLs are not masked yet.

    A stack whose deployed template could not be read is left out, because all of it would seem new.
    """
    before = [change.deployed for change in changes if not change.error]
    after = [change.new for change in changes if not change.error]
    checks = (
        _compare_versions,
        _compare_retention,
        _compare_object_lock,
        _compare_boundaries,
        _compare_reverts,
        _compare_revert_roles,
        _compare_fleets,
        _compare_approval,
        _compare_receivers,
    )
    return [sentence for check in checks for sentence in check(before, after)]


def _compare_versions(before: list[Template], after: list[Template]) -> Iterator[str]:
    old, new = _read_version(before), _read_version(after)
    if not old or not new or old == new:
        return
    if parse_version(new) > parse_version(old):
        yield f"Driftwarden is upgraded from {old} to {new}. Read the upgrade notes in CHANGELOG.md first."
    else:
        yield (
            f"Driftwarden is downgraded from {old} to {new}, which may be unable to read what {old} has "
            f"stored. Answer no. To upgrade the CLI, {advise_upgrade(old)}."
        )


def _read_version(templates: list[Template]) -> str:
    """Return the version in the main stack's description, or "" if there is none."""
    for template in templates:
        if found := re.search(r", version (\d+\.\d+\.\d+)", str(template.get("Description"))):
            return found[1]
    return ""


def _compare_retention(before: list[Template], after: list[Template]) -> Iterator[str]:
    old, new = _read_retention(before), _read_retention(after)
    for (setting, data), days in new.items():
        if days < (deployed := old.get((setting, data), 0)):
            yield (
                f"`{setting}` drops from {deployed} to {days}, so AWS deletes the {data} that are older. "
                "That cannot be undone."
            )


def _read_retention(templates: list[Template]) -> dict[tuple[str, str], int]:
    """Return the days for which data is kept, by the name of the setting and of the data."""
    days = {}
    for _, bucket in list_resources(templates, "AWS::S3::Bucket"):
        for rule in bucket.get("LifecycleConfiguration", {}).get("Rules", ()):
            if rule.get("Prefix") == REPORTS and "ExpirationInDays" in rule:
                days["report_retention_days", "reports and events"] = rule["ExpirationInDays"]
    for _, group in list_resources(templates, "AWS::Logs::LogGroup"):
        if "RetentionInDays" in group:
            days["log_retention_days", "logs"] = group["RetentionInDays"]
    return days


def _compare_object_lock(before: list[Template], after: list[Template]) -> Iterator[str]:
    if not any(list_resources(after, "AWS::S3::Bucket")):
        return
    old, new = _read_object_lock(before), _read_object_lock(after)
    if old and (not new or (old["Mode"], new["Mode"]) == ("COMPLIANCE", "GOVERNANCE")):
        change = "drops from compliance to governance" if new else "is removed"
        yield f"`object_lock` {change}, so an administrator can delete new reports and events."
    elif new.get("Mode") == "COMPLIANCE" and (old.get("Mode") != "COMPLIANCE" or new["Days"] > old["Days"]):
        yield (
            f"With `object_lock` in compliance mode, nobody can delete a new report or event for "
            f"{format_count(new['Days'], 'day')}. That cannot be undone."
        )


def _read_object_lock(templates: list[Template]) -> dict[str, Any]:
    """Return the `Mode` and `Days` of the reports bucket's lock, or {} if it has none."""
    for _, bucket in list_resources(templates, "AWS::S3::Bucket"):
        if rule := bucket.get("ObjectLockConfiguration", {}).get("Rule"):
            return dict(rule["DefaultRetention"])
    return {}


def _compare_boundaries(before: list[Template], after: list[Template]) -> Iterator[str]:
    deployed = _count_boundaries(before).keys() - {""}
    if not deployed:
        return
    subject = f"The permissions boundary {join_names(sorted(deployed))}"
    for boundary, count in _count_boundaries(after).items():
        roles = format_count(count, "role")
        if not boundary:
            yield f"{subject} is removed, so {roles} will have no boundary."
        elif boundary not in deployed:
            yield f"{subject} is replaced by {boundary} on {roles}."


def _count_boundaries(templates: list[Template]) -> Counter[str]:
    """Count the roles by the ARN of their boundary, which is "" if they have none."""
    roles = list_resources(templates, "AWS::IAM::Role")
    return Counter(_render(role.get("PermissionsBoundary", "")) for _, role in roles)


def _compare_reverts(before: list[Template], after: list[Template]) -> Iterator[str]:
    if _has_settings_layer(before) or _has_settings_layer(after):
        if (settings := _read_gate_settings(after)) and settings != _read_gate_settings(before):
            yield (
                "Reverts may be turned on for more stacks. Their settings change, and are too large for the "
                "template to show them. Check where the configuration file has `revert = true`."
            )
    else:
        revertible = _list_revertible(before)
        if added := sorted(name for key, name in _list_revertible(after).items() if key not in revertible):
            yield f"Reverts are turned on for {join_names(added, _MAX_NAMES)}."
    if _has_hub_reverts(after) and not _has_hub_reverts(before):
        yield "Reverts are turned on for this account, because it is below `revert_units`."


def _list_revertible(templates: list[Template]) -> dict[str, str]:
    """Return the names of the stacks and fleets that allow reverts, by a key that tells accounts apart."""
    names = {}
    for logical_id, value in list_variables(templates, SETTINGS_ENV_VAR):
        for fleet, settings in json.loads(_render(value)).items():
            if not settings.get("hasGate"):
                continue
            if fleet == LISTED_STACK_KEY:
                names[logical_id] = f"stack {settings.get('scanTarget')} ({settings.get('targetRegion')})"
            else:
                names[fleet] = f"fleet {fleet}"
    return names


def _has_settings_layer(templates: list[Template]) -> bool:
    """Return whether a scanner's settings are in a layer, of which a template has only the hash."""
    layers = list_resources(templates, "AWS::Lambda::LayerVersion")
    return any(logical_id.startswith("Scan") and "Settings" in logical_id for logical_id, _ in layers)


def _read_gate_settings(templates: list[Template]) -> dict[str, object]:
    """Return the gate's settings of the stacks, or the layers that have them, by logical id."""
    settings: dict[str, object] = dict(list_variables(templates, "REVERTIBLE_STACKS"))
    for logical_id, layer in list_resources(templates, "AWS::Lambda::LayerVersion"):
        if logical_id.startswith("Gate"):
            settings[logical_id] = layer
    return settings


def _has_hub_reverts(templates: list[Template]) -> bool:
    path = ("Parameters", HUB_REVERTS_PARAMETER, "Value")
    return any(get_value(template, path) == "yes" for template in templates)


def _compare_revert_roles(before: list[Template], after: list[Template]) -> Iterator[str]:
    """Name what an existing revert role gains. `_compare_reverts` covers a new role."""
    old, new = _list_revert_actions(before), _list_revert_actions(after)
    roles = old.keys() & new.keys()
    if added := {action for role in roles for action in new[role] - old[role]}:
        services = join_names(sorted({action.partition(":")[0] for action in added}), _MAX_NAMES)
        yield (
            f"The revert role gains {format_count(len(added), 'permission')}, for {services}. Unless an "
            "upgrade adds them, check `resource_types` and `extra_write_actions`."
        )
    if any(can_change_iam(new[role]) and not can_change_iam(old[role]) for role in roles):
        yield f"The revert role will be able to {ESCALATION}."


def _list_revert_actions(templates: list[Template]) -> dict[str, set[str]]:
    """Return the actions that `iam/revert.py` allows, by the `Roles` of their policies.

    Those are "" for the policies that the revert roles of fleets attach, which are the same for each role.
    """
    actions = defaultdict(set)
    for resource_type in ("AWS::IAM::Policy", "AWS::IAM::ManagedPolicy"):
        for _, policy in list_resources(templates, resource_type):
            for statement in policy["PolicyDocument"]["Statement"]:
                if statement.get("Sid", "").startswith("Revert"):
                    actions[str(policy.get("Roles", ""))].update(to_list(statement["Action"]))
    return actions


def _compare_fleets(before: list[Template], after: list[Template]) -> Iterator[str]:
    """Name the settings that may extend reverts in a fleet that allows them already."""
    old, new = _read_revertible_fleets(before), _read_revertible_fleets(after)
    for fleet in sorted(old.keys() & new.keys()):
        for name in _FLEET_SCOPE:
            if old[fleet].get(name) != new[fleet].get(name):
                values = [side[fleet].get(name, "its default") for side in (old, new)]
                yield (
                    f"Reverts may cover more stacks of fleet {fleet}, because its `{name}` changes from "
                    f"{values[0]} to {values[1]}."
                )


def _read_revertible_fleets(templates: list[Template]) -> dict[str, dict[str, Any]]:
    """Return the settings that differ from their defaults, by fleet. Those in a layer cannot be read."""
    fleets = {}
    for _, value in list_variables(templates, "REVERTIBLE_STACKS"):
        for name, table in json.loads(_render(value)).items():
            if "fleet" in table and table.get("revert"):
                fleets[name] = table["fleet"]
    return fleets


def _compare_approval(before: list[Template], after: list[Template]) -> Iterator[str]:
    if not any(list_variables(after, "FOUR_EYES")):
        return  # Reverts are off.
    old, new = _read_approval(before), _read_approval(after)
    if old["FOUR_EYES"] and not new["FOUR_EYES"]:
        yield "The two-person check (`four_eyes`) is turned off, so a person can approve their own revert."
    if new["APPROVALS"] < old["APPROVALS"]:
        yield f"A revert needs {format_count(new['APPROVALS'], 'approval')} instead of {old['APPROVALS']}."
    if old["APPROVERS"] and not new["APPROVERS"]:
        yield "The list of `approvers` is removed, so anyone whom IAM allows can approve."
    elif old["APPROVERS"] and (added := _join_added(old["APPROVERS"], new["APPROVERS"])):
        yield f"New `approvers`: {added}."
    if added := _join_added(old["PERSONAL_IDENTITIES"], new["PERSONAL_IDENTITIES"]):
        yield f"New `personal_identities`, each of which counts as a person who can approve: {added}."
    if new["APPROVAL_SECONDS"] > old["APPROVAL_SECONDS"]:
        new_hours, old_hours = new["APPROVAL_SECONDS"] / 3600, old["APPROVAL_SECONDS"] / 3600
        yield f"The `approval_timeout` grows from {old_hours:g} to {new_hours:g} hours."


def _read_approval(templates: list[Template]) -> dict[str, Any]:
    """Return the gate's settings by variable. Without a gate, they are the defaults."""
    defaults = DeploymentDefaults()
    settings: dict[str, Any] = {
        "FOUR_EYES": defaults.four_eyes,
        "APPROVALS": defaults.approvals,
        "APPROVERS": defaults.approvers,
        "PERSONAL_IDENTITIES": defaults.personal_identities,
        "APPROVAL_SECONDS": defaults.approval_seconds,
    }
    for name in settings:
        for _, value in list_variables(templates, name):
            settings[name] = json.loads(value)
    return settings


def _join_added(old: list[str], new: list[str]) -> str:
    return join_names([pattern for pattern in new if pattern not in old])


def _compare_receivers(before: list[Template], after: list[Template]) -> Iterator[str]:
    old, new = _list_receivers(before), _list_receivers(after)
    for receiver in old:
        if lost := old[receiver] - new.get(receiver, set()):
            yield f"{receiver} will no longer get {join_names(sorted(lost))}."
    for receiver in new:
        if gained := new[receiver] - old.get(receiver, set()):
            yield f"{receiver} will get {join_names(sorted(gained))}."


def describe_confirmations(changes: Sequence[StackChange]) -> Iterator[str]:
    """Yield a sentence for each email address that gains subscriptions, because SNS confirms each one."""
    known = [change for change in changes if not change.error]
    old = _list_receivers([change.deployed for change in known])
    for receiver, messages in _list_receivers([change.new for change in known]).items():
        gained = sorted(messages - old.get(receiver, set()))
        # URLs, which can contain a token, and the ARNs of queues have a colon.
        if gained and ":" not in receiver:
            yield (
                f"{receiver} must confirm {format_count(len(gained), 'email')} from AWS Notifications "
                f"within 48 hours, to get {join_names(gained)}. {CONFIRM_EMAIL}"
            )


def _list_receivers(templates: list[Template]) -> dict[str, set[str]]:
    """Return the kinds of messages that each email address, URL or queue gets."""
    topics = dict(list_resources(templates, "AWS::SNS::Topic"))
    receivers = defaultdict(set)
    for _, subscription in list_resources(templates, "AWS::SNS::Subscription"):
        topic = str(get_value(subscription, ("TopicArn", "Ref")))
        receivers[_render(subscription.get("Endpoint"))].add(_describe_topic(topic, topics.get(topic, {})))
    for _, url in list_variables(templates, "HEARTBEAT_URL"):
        receivers[_render(url)].add("heartbeats")
    return receivers


def _describe_topic(logical_id: str, properties: dict[str, Any]) -> str:
    for start, messages in _TOPICS.items():
        if logical_id.startswith(start):
            return messages
    return f"the messages of {properties.get('TopicName', logical_id)}"


def _render(value: Any) -> str:
    """Return a string, or the text of an `Fn::Join`, with `?` for each value that only AWS knows."""
    if isinstance(value, str):
        return value
    if isinstance(value, dict) and "Fn::Join" in value:
        separator, parts = value["Fn::Join"]
        return str(separator).join(map(_render, parts))
    return "?"
