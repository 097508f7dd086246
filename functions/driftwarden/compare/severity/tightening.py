"""Recognize a change that only makes a setting stricter, such as turning on a log or encryption.

Such a change is still drift, but is at most medium. If the direction is uncertain, it is not stricter.

A `leaf` is the change of one innermost value, from `before` (expected) to `after` (live). Its path has `*`
for list positions. `added_at` is the path of the new field or element that contains it, if any.
"""

from __future__ import annotations

import re
from base64 import b64decode
from contextlib import suppress
from typing import Final

from driftwarden.compare.rules import get_root_context
from driftwarden.compare.severity import triggers
from driftwarden.compare.severity.inference import is_weakening
from driftwarden.compare.severity.leaf_changes import LeafChange
from driftwarden.compare.severity.retention import shortens_retention
from driftwarden.compare.severity.rule import build_severity, matches_types
from driftwarden.compare.severity.rules import get_rules_for_path
from driftwarden.compare.severity.values import is_masked, is_narrower, is_unset, to_text
from driftwarden.compare.severity.vocabulary import SECURITY_TYPES
from driftwarden.compare.severity.words import (
    compile_words,
    format_path_words,
    get_keyword,
    is_name,
    is_off,
    to_snake_case,
)
from driftwarden.core.model import Path, Severity, SeverityLevel

_SAFEGUARD: Final = compile_words(
    "(?:logs?|logging)(?!.*level$|(?:_config_log)?_group$) audit encrypt[a-z]* kms guardrail web_acl "
    "code_signing dead_letter (?:tls|cognito_options)(?!.*element$) (?:alarm|ok|insufficient_data)_actions "
    "(?:security_configuration|monitoring_role_arn|authorizer_id|trusted_key_groups|trust_store_arn"
    "|client_certificate_id|user_group_ids|data_protection_policy|response_headers_policy_id)$ "
    "^vpc_(?:config|options)(?!_security_group_ids_element)"
)
"""Names of fields that protect or record, whatever resource they refer to, such as `kms_key_id`."""
_EXEMPTION: Final = compile_words(
    "exclu[a-z]* except[a-z]* exempt[a-z]* archive_rules disabled_standards log[a-z]*_filters? redacted "
    "not_resources"
)
"""Lists of what a protection skips, such as `excluded_rules`."""
_GRANT: Final = compile_words("permissions(?!_boundary) security_groups? members grants?")
"""Lists in which each element gives access, such as `members`."""
_CONTROL_TYPES: Final = """
Backup::Backup* CloudTrail::* Config::* DLM::* GuardDuty::Detector Macie::Session SecurityHub::Hub
SecurityHub::*Configuration* Shield::* WAF*WebACL WAF*Rule WAF*RuleGroup *Firewall *FirewallPolicy
*Firewall*RuleGroup *Guardrail *RiskConfiguration* *ScanningConfiguration *BlockPublicAccess
*BlockPublicAccessOptions Organizations::Organization
"""
"""Types that block, detect or back up more when a switch is turned on or a rule is added."""
_CONTROL_SWITCH: Final = compile_words("(?:state|status)$ enabled? include ^all copy_tags ^ebs_volumes")
"""The switches of `_CONTROL_TYPES`, such as `include_global_service_events`."""
_CONTROL_LIST: Final = compile_words(
    "(?:rules?|filters|insight_selectors|features|schedules|resources|(?<!compliance_)resource_types"
    "|rule_group_references|subnet_mappings|actions|(?:policy|filters|topics|words|lists|entities|regexes)"
    "_config)(?:_element)?$ ^predicates$"
)
"""The lists of rules of `_CONTROL_TYPES`, or one element of them, such as `rules_element`."""
_CHOICE: Final = compile_words(
    "(?:types?|mode|actions?|protocols?|policy|control|visibility|access|status|state|option|scheme|broker"
    "|encryption|behavior|effect)$"
)
"""Names of fields whose values are keywords of AWS, such as `auth_type`."""
_PERMISSIVE: Final = compile_words("allow pass")
_SCALES: Final = (
    "none low medium high",
    "none anonymize block",
    "allow count alert block drop",
    "no_action mfa_if_configured mfa_required block",
    "basic enhanced",
    "scan_on_push continuous_scan",
    "six_hours one_hour fifteen_minutes",
    "daily continuous",
    "unblocked block_new_sharing block_all_sharing",
    "off block_ingress block_bidirectional",
    "consolidated_billing all",
)
"""The keywords of `_CONTROL_TYPES`, each scale from the weakest to the strictest."""
_STRICTER_NUMBERS: Final = {"threshold": triggers.increases, "limit": triggers.decreases}
"""A guardrail's grounding threshold, and the request limit of a WAF rule."""
_LIFETIME: Final = compile_words("(?:session_duration|duration(?:_in)?_seconds|validity(?:_days)?)$")
"""How long a credential is valid, such as `access_token_validity`."""
_SCRIPT: Final = compile_words("(?:user_data|zip_file|code|content|commands?|build_spec|script)$")
_CREDENTIAL_LINE: Final = re.compile(
    r"""(?im)^ *(?:export )?\w*(?:password|secret|token|(?:api|access)_?key) *[=:] *["']?[^\s$`;(]{8,}$\n?"""
)
"""A line that only assigns a literal to a credential's variable: `export DB_PASSWORD=abcd1234`."""
_GENERAL_RULE: Final = "G5"
"""The rule id of a change that no specific rule covers."""
_UNRANKED_RULES: Final = ("B-ENGINE", "B-SCHED", "E-KMS-OFF")
"""Their opposite, such as enabling a key or a trigger, is neither unsafe nor stricter."""
_SECRET_ARN: Final = re.compile(r"arn:[\w-]+:(?:secretsmanager:|ssm:[^/]+:parameter/)")
"""The start of the ARN of a secret or a parameter: `arn:aws:secretsmanager:`."""
_URL_CREDENTIALS: Final = re.compile(r"^(\w+://)[^/@]+@")
"""`https://user:password@`. The group is the scheme."""
_VERBS: Final = (
    (triggers.becomes_set | triggers.is_added, "added"),
    (triggers.becomes_unset | triggers.is_removed, "removed"),
    (triggers.increases, "raised"),
    (triggers.decreases, "lowered"),
    (triggers.turns_on, "turned on"),
    (triggers.turns_off, "turned off"),
)


def classify_tightening(leaf: LeafChange, resource_type: str) -> Severity | None:
    """Return the severity of a stricter change, or None if it is not known to be stricter.

    The first case that applies decides:
    1. A masked value, or a change that a rule calls unsafe: None.
    2. A new reference to a stored secret, or a credential removed from code: medium.
    3. A rule calls the opposite change unsafe: low, except for `_UNRANKED_RULES`.
    4. Only the names or the text suggest that it is stricter: medium.
    """
    before = leaf.before
    after = leaf.after
    rules = get_rules_for_path(resource_type, leaf.path)
    # A retention of 0 can mean unlimited, so a rise can shorten it.
    is_unsafe = shortens_retention(leaf) or any(rule.when.is_one_way(before, after) for rule in rules)
    if is_masked(before) or is_masked(after) or is_unsafe:
        return None
    if _refers_to_secret(leaf):
        return build_severity(_GENERAL_RULE, SeverityLevel.MEDIUM, "a variable refers to a secret")
    if _only_removes_credentials(leaf):
        return build_severity(_GENERAL_RULE, SeverityLevel.MEDIUM, "a credential was removed from code")
    path = leaf.added_at or leaf.path
    known = _get_schema_prefix(resource_type, path)
    description = _describe_change(leaf, path, known)
    reason = f"stricter than the template: {description}"

    for rule in rules:
        if rule.when.is_one_way(after, before):
            if rule.id in _UNRANKED_RULES:
                return build_severity(rule.id, SeverityLevel.MEDIUM, description)
            return build_severity(rule.id, SeverityLevel.LOW, reason)

    # Users choose map keys and names, so their words cannot overrule a rule that matches the change.
    is_free_text = known != path or (is_name(before) and is_name(after))
    is_doubtful = is_free_text and any(rule.when(before, after) for rule in rules)
    is_weaker = is_doubtful or is_weakening(leaf)
    if _is_safer_text(leaf) or (not is_weaker and _is_stricter(leaf, resource_type)):
        return build_severity(_GENERAL_RULE, SeverityLevel.MEDIUM, reason)
    return None


def _describe_change(leaf: LeafChange, path: Path, known: Path) -> str:
    """Return a clause such as "an entry of Rules was added". `known` is the part of `path` in the schema."""
    # Map keys are the user's own. They could be secret, or chosen to look like a safeguard.
    names = [str(step) for step in known if step != "*"]
    subject = ".".join(names[-2:]) or "the resource"
    if known != path or path[-1:] == ("*",):
        subject = f"an entry of {subject}"

    for trigger, verb in _VERBS:
        if trigger(leaf.before, leaf.after):
            return f"{subject} was {verb}"
    return f"{subject} was changed"


def _is_stricter(leaf: LeafChange, resource_type: str) -> bool:
    """Return whether the words in a path show that a change is stricter.

    Exemptions come first, because they reverse the direction: only removing one is stricter. Then come the
    known forms, such as an added rule, a revoked grant or a narrower address range. Any other change is
    stricter if its reverse would weaken the resource.
    """
    path_words = to_snake_case(map(str, leaf.path))
    added_words = format_path_words(leaf.added_at or ())  # Empty unless the leaf is part of an addition.
    is_control = matches_types(resource_type, _CONTROL_TYPES)

    subject = added_words if leaf.added_at else path_words
    if _EXEMPTION.search(subject):
        return is_unset(leaf.after)

    adds_rule = is_control and _CONTROL_LIST.search(added_words)
    if adds_rule:
        return not _PERMISSIVE.search(get_keyword(leaf.after))
    if _reduces_access(leaf, path_words) or _SAFEGUARD.search(added_words):
        return True
    if is_control and _strengthens_control(leaf):
        return True
    if _narrows_address_range(leaf):
        # The address ranges of a security service can also be those that it blocks.
        return not matches_types(resource_type, SECURITY_TYPES)
    return _is_reverse_weaker(leaf, path_words)


def _reduces_access(leaf: LeafChange, path_words: str) -> bool:
    """Match a grant that is removed while others remain, and a credential that expires sooner."""
    is_revoked = is_unset(leaf.after) and not leaf.is_cleared and _GRANT.search(path_words)
    is_shorter = _LIFETIME.search(path_words) and triggers.decreases(leaf.before, leaf.after)
    return bool(is_revoked or is_shorter)


def _narrows_address_range(leaf: LeafChange) -> bool:
    """Match `10.0.0.0/8` becoming `10.1.0.0/16`, but not a narrower wildcard pattern."""
    return is_narrower(leaf.before, leaf.after) and "/" in leaf.before and "*" not in leaf.before


def _is_reverse_weaker(leaf: LeafChange, path_words: str) -> bool:
    """Return whether undoing the change would weaken the resource or shorten a retention period."""
    if is_name(leaf.after) and not is_off(leaf.before):
        is_choice = is_name(leaf.before) and _CHOICE.search(path_words)
        if not is_choice:
            return False  # A name can have either effect, even if it reads like a keyword.
    reverse = LeafChange(leaf.path, leaf.after, leaf.before)
    return is_weakening(reverse) or (not is_unset(leaf.before) and shortens_retention(reverse))


def _strengthens_control(leaf: LeafChange) -> bool:
    before = get_keyword(leaf.before)
    after = get_keyword(leaf.after)
    for scale in map(str.split, _SCALES):
        if before in scale and after in scale and scale.index(after) > scale.index(before):
            return True

    name = to_snake_case(map(str, leaf.path[-1:]))
    if _CONTROL_SWITCH.search(name):
        return triggers.turns_on(leaf.before, leaf.after)
    trigger = _STRICTER_NUMBERS.get(name)
    return trigger is not None and trigger(leaf.before, leaf.after)


def _is_safer_text(leaf: LeafChange) -> bool:
    """Match a URL that loses its credentials, and a pattern that is anchored."""
    text = to_text(leaf.before)
    if leaf.path[-1:] == ("Pattern",) and leaf.after == f"^{text}$":
        return True
    without_credentials = _URL_CREDENTIALS.sub(r"\1", text)
    return text != without_credentials and leaf.after == without_credentials


def _only_removes_credentials(leaf: LeafChange) -> bool:
    """Match a script, plain or in Base64, that differs only by the credentials that it no longer assigns."""
    before = to_text(leaf.before)
    after = to_text(leaf.after)
    with suppress(ValueError):
        before, after = (b64decode(text, validate=True).decode() for text in (before, after))
    rest, count = _CREDENTIAL_LINE.subn("", before)
    if not count or rest.strip() != after.strip():
        return False
    name = to_snake_case(map(str, leaf.path))
    return bool(_SCRIPT.search(name))


def _refers_to_secret(leaf: LeafChange) -> bool:
    """Match a variable that newly names a stored secret. Naming another secret instead can be an attack."""
    is_variable = any(str(step).endswith(("Variables", "Environment", "Secrets")) for step in leaf.path)
    return is_variable and bool(_SECRET_ARN.match(to_text(leaf.after))) and "arn:" not in to_text(leaf.before)


def _get_schema_prefix(resource_type: str, path: Path) -> Path:
    """Return the leading steps of a path that are list positions or properties in the type's schema."""
    shape = get_root_context(resource_type).shape
    for index, step in enumerate(map(str, path)):
        if step == "*":
            shape = shape.element
        elif step in shape.properties:
            shape = shape.get_field(step)
        else:
            return path[:index]
    return path
