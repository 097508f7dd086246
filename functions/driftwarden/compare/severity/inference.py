"""Rate a change that no rule covers by the words in its type, property name and value.

Rules cannot list the security settings of every resource type, but AWS names them with a small vocabulary.
The words are taken from the property names in the CloudFormation registry.

A `leaf` is the change of one innermost value, from `before` (expected) to `after` (live). Its path has `*`
for list positions.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any, Final

from driftwarden.compare.severity.leaf_changes import LeafChange
from driftwarden.compare.severity.retention import SHORTER_RETENTION, nearly_ends_retention
from driftwarden.compare.severity.rule import build_severity, matches_types
from driftwarden.compare.severity.values import is_unset, parse_number
from driftwarden.core.model import Path, Severity, SeverityLevel


def compile_words(words: str) -> re.Pattern[str]:
    """Compile space-separated patterns that each match whole words of a name in snake case.

    For example, `"logs? audit$"` matches `access_log_bucket` and `enable_audit`, but not `login`.
    """
    return re.compile(rf"(?:^|_)(?:{'|'.join(words.split())})(?=_|$)")


_WORD: Final = re.compile(r"[A-Z]{2,}s?(?![a-z])|[A-Z]?[a-z]+|\d+")
"""One word of a name. `CallbackURLs2` has `Callback`, `URLs` and `2`."""
_SWITCH_NAME: Final = re.compile(r"(?:Is)?Enabled?|Status|State|Mode|Types?|Level")
"""A name that means nothing without the name of its parent."""
_RESOURCE_SWITCH: Final = re.compile(r"(?:(\w+?)_(?:config_)?)??(?:is_)?(?:enabled?|active|status|state)")
"""`enabled`, `is_active` or `flow_status`. The group is what is switched: `flow`."""
_KEYWORD: Final = re.compile(r"[\w:-]{1,32}")
"""A text that may be an enumeration value, such as `BLOCK` or `aws:kms`."""

_PUBLIC: Final = compile_words(
    "publicly (?:is|from)_public public_(?:access|connectivity) anonymous unauthenticated"
)
"""Switches that admit everyone, such as `publicly_accessible`."""
_EXPOSURE: Final = compile_words(
    "public(?!_keys?) internet external(?!_id) insecure privileged? root_access admin(?:istrator)? "
    "auto_accept cross_account bypass remote_access ssh data_trace docker_access host_network "
    "visible_to_all ignore_(?:client_)?certificate pull_request_preview"
)
"""Switches that allow more when they are on, such as `privileged_mode`."""
_PROTECTION: Final = compile_words(
    "encrypt[a-z]* tls ssl https auth(?:entication|orization|orizer)? mfa secure security(?!_groups?) "
    "protect(?:ed|ion)? guardrail isolation sign(?:ed|ing|ature) verif(?:y|ication) enforced? boundary lock "
    "audit (?:query|flow|connection)_log[a-z]* backups? snapshots? scan(?:ning)? firewall waf approval "
    "acceptance revocation restrictions? non_root vpc_routing cognito_options saml_options jwt_options "
    "client_connect manage_master_(?:user_)?password ocsp fips read_?only_root sasl dnssec "
    "client_certificate_id private_access default_root_object managed_actions software_update auto_patch"
)
"""Switches that protect when they are on, such as `storage_encrypted`."""
_PROTECTION_NAME: Final = compile_words(
    "guardrail_(?:identifier|version)$ security_configuration$ option_group_name$ web_acl_id$ "
    "content_security_policy$"
)
"""Names that select a set of protections, so that any other value may be weaker."""
_RESTRICTION: Final = compile_words(
    "includes inclusion allow_?list white_?list allowed_(?:ips?|cidrs?) user_group_ids "
    "^vpc_(?:config|options)"
)
"""Lists that allow everything when they are empty, such as `allowed_cidrs`."""
_LOG: Final = compile_words("logs? logging")
_LOG_SWITCH: Final = compile_words(
    "(?:logs|logging|log|enabled|config|configuration|policy|arn|group|group_name|bucket|bucket_name)$ "
    "(?:destinations?|location|role|uri|level|driver)$"
)
"""Settings without which a log is not written, such as `log_group_name`."""
_DIAGNOSTICS: Final = compile_words(
    "debug trace verbose slow[a-z]* supplemental transformed change no disabled"
)
"""Logs that do not record activity, and negated names."""
_NEGATION: Final = compile_words("disabled? skip no block restrict deny prevent ignore_public")
"""Words that reverse a switch, as in `block_public_policy`."""
_UNRELATED: Final = compile_words("tags scale_in window start_hour prefix cors metrics?")
"""Names that only sound like security settings, such as `scale_in_protection` or `backup_window`."""
_ACCESS_LIST: Final = compile_words(
    "security_groups? authorizer identity_providers? provider_arns trust(?:ed)? allow(?:list|_list) cidrs? "
    "allowed(?!_instance) whitelist[a-z]* ip_(?:ranges?|rules) permissions? policy_(?:arns?|references) "
    "members admins access$ access_(?:control|string|type) issuer audiences?$ ldap oidc saml o_?auth "
    "grants? roles? home_directory auth(?:entication|orization)? public_keys? ec_2_key_name acl_name$ "
    "user_?(?:names?|ids|group_ids)$"
)
"""Settings that say who has access, such as `security_group_ids`."""
_CODE: Final = compile_words(
    "commands? (?<!java_)scripts? entry_?point$ images?(?:_(?:id|uri|arn))?$ build_?spec lifecycle_config "
    "launch_(?:template|configuration)_(?:id|name|version) plugins? instructions?$ "
    "template_(?:body|url)$ (?<!appstream_)agent_version$ knowledge_base_id$ foundation_model$ "
    "configuration_values$ prompt(?:_template)?$ endpoint_config_name$"
)
"""Settings that select what runs, such as `image_uri`."""
_DESTINATION: Final = compile_words(
    "(?:destinations?|endpoints?|hosts?|host_?name|webhooks?|buckets?|bucket_name|log_group(?:_name)?)$ "
    "destination_region$ name_servers origin_id$ (?:emails?|email_address(?:es)?|recipients|subscribers?)$"
)
"""Settings that say where requests or data go, such as `bucket_name`."""
_LOCATOR: Final = re.compile(
    r"arn:[\w-]+:|(?:https?|s3|wss?|jdbc:\w+)://|\d{1,3}(?:\.\d{1,3}){3}(?:/\d+)?$"
    r"|(?:acl|ami|dopt|eni|fs|i|igw|nat|pcx|pl|rtb|sg|subnet|tgw(?:-[a-z]+)?|vol|vpce?)-[0-9a-f]+$"
)
"""An ARN, a URL, an IPv4 address or range (`10.0.0.0/8`), or the id of a network resource (`sg-0a1b`)."""

_FREE_TEXT: Final = compile_words("(?:value|name|id|path|schema|text)s?$")
"""Names whose values are the user's own, and so are not keywords of AWS."""
_OFF_VALUES: Final = frozenset(
    {"false", "disable", "disabled", "off", "no", "none", "inactive", "paused", "suspended"}
)
_PUBLIC_VALUES: Final = compile_words("^public(?:_read|_read_write|_only|_and_private)?$ ^everyone$")
_STRICT_VALUES: Final = compile_words(
    "^(?:aws_)?(?:block|deny|drop|reject|enforced?|required?|strict|tls|https|private|internal|vpc_only)$ "
    "^authenticate ^(?:deny|drop)_all$ ^private_only$ ^customer_managed ^(?:cse_|d?sse_)?kms ^multi_factor"
)
"""Keywords that it is unsafe to change, such as `required` or `sse_kms`."""
_LAX_VALUES: Final = compile_words("plaintext ^ftp$ ^aws_pass$ ^internet(?:_facing)?$")
"""Keywords that it is unsafe to change to, such as `internet_facing`."""
_UNSAFE_VALUES: Final = compile_words("plaintext ^ftp$ ^public_read ^everyone$")
"""Keywords that are unsafe even if the default is not known, such as `public_read`."""

SECURITY_TYPES: Final = """
AccessAnalyzer::* Backup::* CloudTrail::* Config::* Detective::* FMS::* GuardDuty::* Inspector* Macie::*
LakeFormation::* Organizations::* RAM::* RolesAnywhere::* SSO::* SecurityHub::* SecurityLake::*
Shield::* WAF* *Verified* *Firewall* *Authorizer *BlockPublicAccess* *Guardrail*
*MFADevice *RiskConfiguration* *ScanningConfiguration Logs::AccountPolicy Logs::MetricFilter Logs::Transformer
"""

_PUBLIC_ACCESS: Final = build_severity("G-PUBLIC", SeverityLevel.CRITICAL, "the setting allows public access")
_WIDER_ACCESS: Final = build_severity("G-EXPOSE", SeverityLevel.HIGH, "the setting allows more access")
_WEAKER: Final = build_severity("G-PROTECT", SeverityLevel.HIGH, "a protection was disabled or weakened")
_OTHER_ACCESS: Final = build_severity("G-ACCESS", SeverityLevel.HIGH, "the setting controls who has access")
_OTHER_CODE: Final = build_severity("G-CODE", SeverityLevel.HIGH, "other code may run")
_OTHER_TARGET: Final = build_severity(
    "G-TARGET", SeverityLevel.HIGH, "requests or data may go to another resource"
)
_FEWER_LOGS: Final = build_severity("G-LOG", SeverityLevel.HIGH, "activity is no longer logged")
_DISABLED: Final = build_severity("G-OFF", SeverityLevel.HIGH, "the resource is disabled")
_SECURITY_CONTROL: Final = build_severity("G-CONTROL", SeverityLevel.HIGH, "a security control was changed")


def infer_severity(leaf: LeafChange, resource_type: str) -> Severity | None:
    """Return a severity if the names or values suggest a security setting, or else None.

    For example, `StorageEncrypted` from true to false weakens a protection. If several checks match, the
    worst severity (the lowest rank) wins.
    """
    if nearly_ends_retention(leaf):
        return SHORTER_RETENTION
    names = _Names.from_path(leaf.path)
    if _UNRELATED.search(names.own):
        return None
    severities = [*_classify_weakening(names, leaf)]
    if is_name(leaf.after) or (names.own.endswith("version") and _is_on(leaf.after)):
        severities += _classify_reference(names, leaf)
    if matches_types(resource_type, SECURITY_TYPES):
        severities.append(_SECURITY_CONTROL)
    if _is_resource_switch(names, resource_type) and is_off(leaf.after) and not is_off(leaf.before):
        severities.append(_DISABLED)
    return min(severities, key=lambda severity: severity.level.rank, default=None)


def is_weakening(leaf: LeafChange) -> bool:
    """Return whether the names or values show that access is widened or a protection is turned off."""
    names = _Names.from_path(leaf.path)
    return not _UNRELATED.search(names.own) and any(_classify_weakening(names, leaf))


def is_security_setting(leaf: LeafChange, *more: re.Pattern[str]) -> bool:
    """Return whether a name suggests that the setting affects access, logs or code, or matches `more`."""
    name = format_path_words(leaf.path)
    is_log = "Variables" not in leaf.path and _is_log_switch(_Names.from_path(leaf.path))
    groups = (_EXPOSURE, _PUBLIC, _PROTECTION, _RESTRICTION, _NEGATION, _ACCESS_LIST, _CODE, *more)
    return is_log or any(words.search(name) for words in groups)


def infer_unsafe_value(leaf: LeafChange) -> bool:
    """Return whether the names or values show that leaving a default opens access or ends a protection.

    `leaf.before` is ABSENT if the default is not known. Keywords that are often the default then do not
    count, such as a `PUBLIC` endpoint or the `PLAINTEXT` type of a variable.
    """
    names = _Names.from_path(leaf.path)
    keyword = get_keyword(leaf.after)
    if _UNRELATED.search(names.own) or _FREE_TEXT.search(names.own) or names.own.endswith("_check"):
        return False
    if not is_name(leaf.after):
        return any(_classify_weakening(names, leaf))
    if not is_unset(leaf.before) and any(_classify_keywords(leaf)):
        return True
    if names.is_switch:
        return not _is_on(leaf.before) and _PUBLIC_ACCESS in _classify_switch(names.own, is_on=True)
    return bool(_UNSAFE_VALUES.search(keyword))


@dataclass(frozen=True, slots=True)
class _Names:
    """The names of a setting in snake case, without a trailing `Enabled`, `Status` or list index.

    Attributes:
        own: The last name of the path.
        qualified: The name of the parent, then `own`.
        full: All names of the path.
        is_switch: Whether the path ends with a name such as `Enabled`.
    """

    own: str
    qualified: str
    full: str
    is_switch: bool

    @classmethod
    def from_path(cls, path: Path) -> _Names:
        segments = [str(segment) for segment in path if segment != "*"]
        is_switch = False
        while len(segments) > 1 and _SWITCH_NAME.fullmatch(segments[-1]):
            segments.pop()
            is_switch = True
        return cls(
            own=to_snake_case(segments[-1:]),
            qualified=to_snake_case(segments[-2:]),
            full=to_snake_case(segments),
            is_switch=is_switch,
        )


def _classify_weakening(names: _Names, leaf: LeafChange) -> Iterator[Severity]:
    """Rate a change whose direction is known. The opposite change yields nothing."""
    if not _FREE_TEXT.search(names.own):
        yield from _classify_keywords(leaf)
    was_on = _is_on(leaf.before)
    is_on = _is_on(leaf.after)
    if was_on != is_on:
        # A removed structure is split into leaves, whose own names may not say what it was.
        if is_unset(leaf.after):
            subject = names.full
        elif names.is_switch:
            subject = names.qualified
        else:
            subject = names.own
        yield from _classify_switch(subject, is_on=is_on)
    if was_on and not is_on and _is_log_switch(names):
        yield _FEWER_LOGS
    if was_on and leaf.is_cleared and _RESTRICTION.search(names.qualified):
        yield _WIDER_ACCESS


def _classify_keywords(leaf: LeafChange) -> Iterator[Severity]:
    """Rate a change between enumeration values, such as from `BLOCK` to `ALLOW`."""
    before, after = map(get_keyword, (leaf.before, leaf.after))
    if _PUBLIC_VALUES.search(after) and not _PUBLIC_VALUES.search(before):
        yield _PUBLIC_ACCESS
    if _LAX_VALUES.search(after) or (_STRICT_VALUES.search(before) and not _STRICT_VALUES.search(after)):
        yield _WEAKER


def _classify_switch(name: str, *, is_on: bool) -> Iterator[Severity]:
    """Rate a setting that is turned on or off. `BlockPublicPolicy` is the opposite of `PublicPolicy`."""
    is_negated = bool(_NEGATION.search(name))
    is_in_effect = is_on != is_negated
    is_public = bool(_PUBLIC.search(name))
    if is_public or _EXPOSURE.search(name):
        if not is_in_effect:
            return
        if is_public and not is_negated:
            yield _PUBLIC_ACCESS
        else:
            yield _WIDER_ACCESS
    elif _PROTECTION.search(name) and not is_in_effect:
        yield _WEAKER


def _classify_reference(names: _Names, leaf: LeafChange) -> Iterator[Severity]:
    """Rate an added or replaced name."""
    if _ACCESS_LIST.search(names.qualified):
        yield _OTHER_ACCESS
    if _CODE.search(names.qualified):
        yield _OTHER_CODE
    if _DESTINATION.search(names.own) or _LOCATOR.match(str(leaf.after)):
        yield _OTHER_TARGET
    if _is_on(leaf.before) and _PROTECTION_NAME.search(names.own):
        yield _SECURITY_CONTROL


def _is_log_switch(names: _Names) -> bool:
    """Return whether a log is written only while this setting is on or names a destination."""
    is_log = _LOG.search(names.qualified) and not _DIAGNOSTICS.search(names.full)
    return bool(is_log and _LOG_SWITCH.search(names.own))


def _is_resource_switch(names: _Names, resource_type: str) -> bool:
    """Return whether a setting turns the whole resource off, as `Enabled` or a flow's `FlowStatus` do."""
    noun = to_snake_case([resource_type.rpartition("::")[2]])
    name = names.full
    if names.is_switch:
        name += "_state"
    match = _RESOURCE_SWITCH.fullmatch(name)
    return match is not None and noun.endswith(match[1] or "")


def is_off(value: Any) -> bool:
    """Return whether a value is false or a keyword such as `DISABLED`."""
    return value is False or (isinstance(value, str) and value.lower() in _OFF_VALUES)


def _is_on(value: Any) -> bool:
    return not (is_off(value) or is_unset(value) or parse_number(value) == 0)


def is_name(value: Any) -> bool:
    """Return whether a value is text other than a number or the state of a switch."""
    is_text = isinstance(value, str) and parse_number(value) is None
    return is_text and _is_on(value) and value.lower() not in ("true", "enable", "enabled", "on")


def get_keyword(value: Any) -> str:
    """Return an enumeration value in snake case, or an empty string for other values."""
    if isinstance(value, str) and _KEYWORD.fullmatch(value):
        return to_snake_case([value])
    return ""


def to_snake_case(names: Iterable[str]) -> str:
    """Join the words of these names with underscores, in lowercase."""
    return "_".join(word.lower() for name in names for word in _WORD.findall(name))


def format_path_words(path: Path) -> str:
    """Return a path in snake case, with a word for each list index: `Rules.*.Id` is `rules_element_id`."""
    names = []
    for step in path:
        if step == "*":
            names.append("Element")
        else:
            names.append(str(step))
    return to_snake_case(names)
