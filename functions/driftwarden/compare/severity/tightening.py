"""Recognize a change that only makes a setting stricter. A change that cannot be told apart is not one."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from driftwarden.compare.severity import triggers
from driftwarden.compare.severity.inference import (
    SECURITY_TYPES,
    compile_words,
    get_keyword,
    is_name,
    is_off,
    is_weakening,
    to_snake_case,
)
from driftwarden.compare.severity.leaf_changes import LeafChange
from driftwarden.compare.severity.retention import shortens_retention
from driftwarden.compare.severity.rule import BuiltinRule, matches_types
from driftwarden.compare.severity.values import is_masked, is_narrower, is_unset
from driftwarden.core.model import Path, Severity, SeverityLevel
from driftwarden.resources.schema import Shape, get_schema

_SAFEGUARD: Final = compile_words(
    "logs? logging audit encrypt[a-z]* kms guardrail web_acl security_configuration code_signing monitoring "
    "backup dead_letter authorizer_id$ alarm_actions trusted_key_groups$ trust_store response_headers_policy "
    "^vpc_(?:config|options)(?!_security_group_ids_element) client_certificate_id rotation"
)
"""Names of fields that protect or record, whatever resource they refer to."""
_EXEMPTION: Final = compile_words(
    "exclu[a-z]* except[a-z]* exempt[a-z]* archive_rules disabled_standards log[a-z]*_filters? redacted"
)
_GRANT: Final = compile_words("permissions(?!_boundary) security_groups? members grants?")
_CONTROL_TYPES: Final = """
Backup::Backup* CloudTrail::* Config::* DLM::* GuardDuty::Detector Macie::Session SecurityHub::Hub
SecurityHub::*Configuration* Shield::* WAF*WebACL WAF*RuleGroup *Firewall *FirewallPolicy *Firewall*RuleGroup
*Guardrail *RiskConfiguration* *ScanningConfiguration
"""
"""Types that block, detect or back up more when a switch is turned on or a rule is added."""
_CONTROL_SWITCH: Final = compile_words("(?:state|status)$ enabled? include all_supported copy_tags")
_CONTROL_LIST: Final = compile_words(
    "(?:rules?|filters|insight_selectors|features|schedules|resources|resource_types|rule_group_references"
    "|subnet_mappings|actions|(?:policy|filters|topics|words|lists|entities|regexes)_config)(?:_element)?$"
)
_PERMISSIVE: Final = compile_words("allow pass none no_action")
_SCALES: Final = (
    "none low medium high",
    "none anonymize block",
    "allow count alert block drop",
    "no_action mfa_if_configured mfa_required block",
    "basic enhanced",
    "scan_on_push continuous_scan",
    "six_hours one_hour fifteen_minutes",
    "daily continuous",
)
"""The keywords of `_CONTROL_TYPES`, each scale from the weakest to the strictest."""
_SECRET_REFERENCE: Final = ("arn:aws:secretsmanager:", "arn:aws:ssm:", "{{resolve:")
_VERBS: Final = (
    (triggers.becomes_set, "added"),
    (triggers.becomes_unset, "removed"),
    (triggers.increases, "raised"),
    (triggers.decreases, "lowered"),
    (triggers.turns_on, "turned on"),
    (triggers.turns_off, "turned off"),
)


def classify_tightening(
    leaf: LeafChange, resource_type: str, rules: Sequence[BuiltinRule]
) -> Severity | None:
    """Return low if one of `rules` matches the opposite change, medium if only the names say so, or None."""
    if is_masked(leaf.before) or is_masked(leaf.after):
        return None
    # Map keys are the user's own. They could be secret, or chosen to look like a safeguard.
    path = leaf.added_at or leaf.path
    known = _get_schema_prefix(resource_type, path)
    name = next((step for step in reversed(known) if step != "*"), "a setting")
    verb = next((verb for trigger, verb in _VERBS if trigger(leaf.before, leaf.after)), "tightened")
    reason = (
        f"stricter than the template: {name} was {'extended' if leaf.added_at and path[-1] == '*' else verb}"
    )
    for rule in rules:
        if rule.when.is_directed and rule.when(leaf.after, leaf.before):
            return Severity(level=SeverityLevel.LOW, reason=reason, rule=rule.id)
    is_stricter = _moves_to_secret_store(leaf) or (
        (known == path or not rules) and not is_weakening(leaf) and _is_stricter(leaf, resource_type)
    )
    return Severity(level=SeverityLevel.MEDIUM, reason=reason, rule="G5") if is_stricter else None


def _is_stricter(leaf: LeafChange, resource_type: str) -> bool:
    names, reverse = to_snake_case(map(str, leaf.path)), LeafChange(leaf.path, leaf.after, leaf.before)
    is_control = matches_types(resource_type, _CONTROL_TYPES)
    added = to_snake_case("Element" if step == "*" else str(step) for step in leaf.added_at or ())
    if _EXEMPTION.search(added if leaf.added_at else names):
        return is_unset(leaf.after)
    if is_control and _CONTROL_LIST.search(added):
        return not _PERMISSIVE.search(get_keyword(leaf.after))
    is_revoked = is_unset(leaf.after) and not leaf.is_cleared and _GRANT.search(names)
    if is_revoked or _SAFEGUARD.search(added) or (is_control and _strengthens_control(leaf)):
        return True
    if is_narrower(leaf.before, leaf.after) and "/" in leaf.before and "*" not in leaf.before:
        # The address ranges of a security service can also be those that it blocks.
        return not matches_types(resource_type, SECURITY_TYPES)
    if is_name(leaf.after) and not is_off(leaf.before) and not get_keyword(leaf.before):
        return False  # An added name can have either effect.
    return is_weakening(reverse) or (not is_unset(leaf.before) and shortens_retention(reverse))


def _strengthens_control(leaf: LeafChange) -> bool:
    before, after = get_keyword(leaf.before), get_keyword(leaf.after)
    if any(after in scale[scale.index(before) + 1 :] for scale in map(str.split, _SCALES) if before in scale):
        return True
    is_switch = _CONTROL_SWITCH.search(to_snake_case(map(str, leaf.path[-1:])))
    return bool(is_switch) and triggers.turns_on(leaf.before, leaf.after)


def _moves_to_secret_store(leaf: LeafChange) -> bool:
    was_plain = is_name(leaf.before) and not leaf.before.startswith(("arn:", "{{", "http"))
    return was_plain and str(leaf.after).startswith(_SECRET_REFERENCE) and "Variables" in leaf.path


def _get_schema_prefix(resource_type: str, path: Path) -> Path:
    """Return the leading steps of a path that are list positions or properties in the type's schema."""
    schema = get_schema(resource_type)
    shape = schema.root if schema else Shape()
    for index, step in enumerate(map(str, path)):
        if step != "*" and step not in shape.properties:
            return path[:index]
        shape = shape.element if step == "*" else shape.get_field(step)
    return path
