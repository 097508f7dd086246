"""The reasons for which a revert may undo a responder's containment, such as a closed port."""

import re
from enum import StrEnum
from typing import Final, NamedTuple

from driftwarden.core.findings import Finding
from driftwarden.core.severity import Severity, SeverityLevel
from driftwarden.severity.rules import get_rules_for_path

ACCESS_RULE: Final = re.compile(
    r"[API]-(?!LOCKOUT|DNS|CF-ORIGIN)|G-(?:PUBLIC|EXPOSE|ACCESS)|B-(?:LAMROLE|VPC|EXEC)"
)
"""Ids of the rules about who or what can reach a resource, such as `A-ADMIN` or `G-PUBLIC`."""
PROTECTION_RULE: Final = re.compile(r"[DEL]-|G-(?:CONTROL|LOG|PROTECT)|ADD-PUBLIC")
"""Ids of the rules about backups, encryption, logging and other protections."""
_ACCESS_CONTROL_RULE: Final = re.compile(
    r"A-(?:BOUND|CHECK|DENY|LOCKOUT|TRUST-COND)|B-TASKSEC|I-"
    r"|P-(?:API-|CF-KEY|CF-OAC|FILTER|IMDS|LB-DESYNC|PAB|RES-SVC|S3-OWN|WAF)"
)
"""Ids of the rules about what restricts access, such as a permissions boundary, MFA or a web ACL."""
_SAFE_UNDO_RULE: Final = re.compile(
    r"P-(?:SG-|RES-|S3-(?:POL|TLS)|PAB|RDS|REDSHIFT|DMS|EKS|LURL|IMDS|API-AUTH|WAF-OFF)|ADD-PUBLIC"
    r"|P-(?:COG-OPEN|LB-DESYNC|S3-OWN|SUBNET)"
    r"|A-(?:ADMIN|DATA|ESC|POWER|SVCWILD|TRUST|WIDE)|G-(?:PUBLIC|EXPOSE|LOG|PROTECT)"
    r"|L-(?!ALARM-THR|BUDGET|RET-OFF)|I-(?:MFA|PWD|THREAT)|E-(?:TLS|DB-TLS|KMS-ROT|REST)"
    r"|D-(?:BACKUP|DEL|EFS|MFA|PITR|SCAN|VERS)|C-TEXT"
)
"""Ids of the rules for edits that only add access, remove a protection or change a text."""
_UNSAFE_WORKLOAD_RULES: Final = ("B-ENGINE", "B-TASKSEC", "S-PLAINTEXT")
_NOT_WEAKENING_RULE: Final = re.compile(r"A-(?:DENYALL|LIMIT|NARROW)|P-ROUTE-GONE|D-QUEUE|L-RET-OFF")
"""Ids of the rules about access or protections whose edits remove access, or only tune a resource."""


class Mark(StrEnum):
    """What the subject of an approval request says about a write that may undo containment."""

    REOPENS_ACCESS = "REOPENS ACCESS"
    RESTARTS = "RESTARTS"


class ConcernKind(StrEnum):
    """The evidence for a concern.

    Attributes:
        KNOWN: A severity rule, a safeguard or the resource's type says what the write does.
        DATA_LOSS: The write deletes data, or a value of which no copy is kept.
        GUESS: A name or a value suggests that the edit was containment, such as a limit that was lowered.
        UNKNOWN: Nothing suggests that, but nothing shows that the write is harmless.
    """

    KNOWN = "known"
    DATA_LOSS = "dataLoss"
    GUESS = "guess"
    UNKNOWN = "unknown"


class Concern(NamedTuple):
    """Why a write needs its finding's id.

    Attributes:
        reason: Names no value, and can follow "because".
        warning: What the write's warning says, unless that is `reason`.
        rules: Ids of the severity rules that say the same.
    """

    reason: str
    mark: Mark | None = None
    kind: ConcernKind = ConcernKind.KNOWN
    warning: str = ""
    rules: tuple[str, ...] = ()

    @property
    def rank(self) -> tuple[int, bool, bool]:
        """Sort order: by mark, and then from the strongest evidence to the weakest."""
        position = [*Mark, None].index(self.mark)
        return position, self.kind is ConcernKind.UNKNOWN, self.kind is ConcernKind.GUESS


_MAY_BE_DELIBERATE: Final = "the edit may be deliberate, for example to stop an attack"
SUSPECTED: Final = Concern(
    _MAY_BE_DELIBERATE, kind=ConcernKind.GUESS, warning=f"{_MAY_BE_DELIBERATE}, so check with your team"
)
"""A guess decides like any other concern. It names no consequence, because that would often be false."""
UNKNOWN_EFFECT: Final = SUSPECTED._replace(kind=ConcernKind.UNKNOWN)
UNREAD_GROUP: Final = Concern("the group's policies may deny access")


def can_undo_do_harm(rule: str, *, is_stricter: bool) -> bool:
    """Return whether an edit with this severity rule may have been containment or a fix.

    For example, a function's concurrency was set to zero. To close port 22 again does no harm.
    """
    return is_stricter or not _SAFE_UNDO_RULE.match(rule)


def weakens_security(severity: Severity) -> bool:
    """Return whether an edit adds access or removes a protection, such as an open port or a muted alarm."""
    rule = severity.rule
    if severity.is_stricter or _NOT_WEAKENING_RULE.match(rule):
        return False
    return bool(ACCESS_RULE.match(rule) or PROTECTION_RULE.match(rule)) or rule in _UNSAFE_WORKLOAD_RULES


def is_unsafe_to_ignore(finding: Finding) -> bool:
    """Return whether a high edit blocks something or removes a protection, such as a muted alarm.

    A pipeline may release code or open a port to its runner every day, but these edits are not routine.
    """
    severity = finding.severity
    rules = [severity.rule]
    if severity.rule in ("B-SIZE", "B-ZERO"):
        # These say only that a number changed a lot. An alarm's threshold that high mutes the alarm.
        rules += (rule.id for rule in get_rules_for_path(finding.resource_type, finding.path))
    is_protection = any(PROTECTION_RULE.match(rule) or _ACCESS_CONTROL_RULE.match(rule) for rule in rules)
    return severity.level.is_at_least(SeverityLevel.HIGH) and (severity.is_stricter or is_protection)


def build_concern(severity: Severity) -> Concern:
    """Return the concern about a write that would have this severity if it were drift."""
    mark = Mark.REOPENS_ACCESS if ACCESS_RULE.match(severity.rule) else None
    if severity.is_guess or not severity.reason:
        return SUSPECTED._replace(mark=mark)
    reason = f"the revert has this result: {severity.reason}"
    return Concern(reason, mark, warning=severity.reason, rules=(severity.rule,))
