"""Four-eyes checks. Identities come from CloudTrail, because self-reported names cannot be trusted."""

from __future__ import annotations

import fnmatch
import json
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import Any, Final

from driftwarden.aws.clients import Clients
from driftwarden.aws.errors import wrap_aws_errors
from driftwarden.core.errors import IdentityUnknown, NotAllowed
from driftwarden.core.installation import Installation, get_installation, join_advice
from driftwarden.gate.documents import Decision
from driftwarden.gate.execution_verifier import ExecutionInfo, ExecutionVerifier

# The CloudTrail event time and the execution's start time differ slightly.
_WINDOW_BEFORE: Final = timedelta(seconds=30)
_WINDOW_AFTER: Final = timedelta(seconds=60)
_SSO_ROLE_PATH: Final = ":role/aws-reserved/sso.amazonaws.com/"
"""Role path reserved for IAM Identity Center.

Only that service can create or assume these roles, and it names sessions after the user (IAM Identity Center
User Guide, "Referencing permission sets").
"""
_SSO_SESSION: Final = re.compile(r":assumed-role/AWSReservedSSO_[^/]+/(?P<user>.+)")


@dataclass(frozen=True, slots=True, kw_only=True)
class CallerIdentity:
    """The principal that started an execution.

    Attributes:
        arn: The ARN that CloudTrail recorded.
        person: Identifier of the individual; empty if the principal may be shared.
        canonical_arn: The ARN without caller-chosen parts, such as the session name.
        directory: The identity store in which `person` is unique; one person may exist in several. Empty for
            a principal listed in `personal_identities`.
        principal_id: The unique id of an IAM or IAM Identity Center user, which survives a rename.
    """

    arn: str
    person: str
    canonical_arn: str
    directory: str = ""
    principal_id: str = ""

    def is_distinct_from(self, other: CallerIdentity) -> bool:
        """Return whether the two identities are known to be different people."""
        if self.principal_id and self.principal_id == other.principal_id:
            return False
        if self.directory and other.directory and self.directory != other.directory:
            return False  # One person can have a different name in each directory.
        return self.person != other.person


@dataclass(frozen=True, slots=True, kw_only=True)
class ApproverPolicy:
    """A deployment's rules for who may approve, as ARN glob patterns.

    Attributes:
        approvers: Allowed approvers. If empty, any principal that may start `decide` is allowed.
        groups: Members by group name. One member of every group must approve.
        personal_identities: Users and roles that each belong to one person who has no other identity.
    """

    approvers: Sequence[str] = ()
    groups: Mapping[str, Sequence[str]]
    personal_identities: Sequence[str] = ()

    def refuse_self_approval(self, requested_by: str | None, decided_by: str | None) -> None:
        """Refuse an approval whose self-reported names already show one person.

        This saves an honest user the wait for CloudTrail. It allows nothing: `verify_identities` still
        checks every approval that passes.

        Args:
            requested_by: The name in the request, if any. The command sends the caller's ARN.
            decided_by: The name in the approval, if any.

        Raises:
            NotAllowed: Both names belong to the same user or shared role.
        """
        if not requested_by or not decided_by:
            return
        if self._normalize_name(requested_by) == self._normalize_name(decided_by):
            raise NotAllowed(
                "You cannot approve a request of your own user or role. Nothing was changed, and another "
                f"person can still approve it. {_advise_working_alone()} Then cancel this request, and "
                "request the revert again."
            )

    def _normalize_name(self, name: str) -> str:
        """Remove the parts of a self-reported ARN that can differ between the sessions of one person."""
        if session := _SSO_SESSION.search(name):
            return f"user {session['user']}"
        if ":assumed-role/" not in name:
            return name
        role = name.rpartition("/")[0]
        if _matches_any(f"{role}/*", self.personal_identities):
            # Its sessions can have different source identities, which only CloudTrail shows.
            return name
        return role

    def verify_identities(
        self, run: ExecutionInfo, decision: Decision, verifier: ExecutionVerifier
    ) -> tuple[CallerIdentity, list[CallerIdentity]]:
        """Look up a run's requester and approvers in CloudTrail and check them against this policy.

        Args:
            run: The `run` execution. Its input names the requester's `revert` execution.
            decision: The approval, which names the approvers' `decide` executions.
            verifier: Confirms each execution with states:DescribeExecution.

        Returns:
            The requester and the list of approvers.

        Raises:
            IdentityUnknown: CloudTrail does not have all the events yet. This can take minutes.
            NotAllowed: The identities violate the policy.
        """
        request = verifier.require_execution(str(run.input["request"]), verifier.revert_arn)
        decisions = [
            verifier.require_execution(execution, verifier.decide_arn) for execution in decision.executions
        ]
        requester = self._identify_caller(request, verifier.clients)
        approvers = [self._identify_caller(execution, verifier.clients) for execution in decisions]
        self.check(requester, approvers)
        return requester, approvers

    def _identify_caller(self, execution: ExecutionInfo, clients: Clients) -> CallerIdentity:
        return parse_identity(
            look_up_execution_caller(clients, execution.arn, execution.started_at), self.personal_identities
        )

    def check(self, requester: CallerIdentity, approvers: Sequence[CallerIdentity]) -> None:
        """Enforce the four-eyes rule and the approver lists.

        Raises:
            NotAllowed: A principal is shared, two principals may be the same person, an approver is not
                allowed, or a required group did not approve.
        """
        for identity in (requester, *approvers):
            if not identity.person:
                advice = get_installation().advise("or add the role to personal_identities")
                raise NotAllowed(
                    f"{identity.arn} does not identify an individual, and a revert requires two people. "
                    "Nothing was changed. "
                    f"{join_advice('Request and approve as IAM Identity Center or IAM users', advice)}. "
                    f"{_advise_working_alone()}"
                )

        for number, approver in enumerate(approvers):
            if not approver.is_distinct_from(requester):
                raise NotAllowed(
                    f"Approver {approver.arn} and requester {requester.arn} may be the same person, and a "
                    "revert requires two people. Nothing was changed. Request the revert again and use a "
                    f"different approver. {_advise_working_alone()}"
                )
            for other in approvers[:number]:
                if not approver.is_distinct_from(other):
                    raise NotAllowed(
                        f"Approvers {other.arn} and {approver.arn} may be the same person, so they count "
                        "once. Nothing was changed. Request the revert again and add a different approver."
                    )
            if self.approvers and not _matches_any(approver.canonical_arn, self.approvers):
                raise NotAllowed(
                    f"{approver.arn} is not an allowed approver. Nothing was changed. Request the revert "
                    "again and use one of the configured approvers."
                )
        self._check_groups(approvers)

    def _check_groups(self, approvers: Sequence[CallerIdentity]) -> None:
        missing = [
            name
            for name, members in self.groups.items()
            if not any(_matches_any(identity.canonical_arn, members) for identity in approvers)
        ]
        if missing:
            raise NotAllowed(
                f"Required approval is missing from: {', '.join(sorted(missing))}. Nothing was changed. "
                "Request the revert again and include an approver from each group."
            )


def _advise_working_alone() -> str:
    installation = get_installation(default=Installation.CONFIG_FILE)
    return f"If you work alone, {installation.advise_value('four_eyes', 'false', 'no')}."


def look_up_execution_caller(clients: Clients, execution: str, started: datetime) -> Mapping[str, Any]:
    """Find the principal that started an execution, using cloudtrail:LookupEvents.

    Repeating StartExecution with the same name and input succeeds and logs another event (API reference,
    StartExecution). CloudTrail lists the newest event first, so the last match is the original caller.

    Args:
        clients: AWS client factory.
        execution: ARN of the execution.
        started: Start time of the execution, which sets the search window.

    Returns:
        The event's `userIdentity` object.

    Raises:
        IdentityUnknown: The lookup failed or the event is not available yet.
    """
    user_identity: Mapping[str, Any] | None = None
    paginator = clients.retrying_client("cloudtrail").get_paginator("lookup_events")
    advice = "Allow cloudtrail:LookupEvents."
    with wrap_aws_errors(IdentityUnknown, f"Failed to look up who started {execution}", advice):
        results = paginator.paginate(
            LookupAttributes=[{"AttributeKey": "EventName", "AttributeValue": "StartExecution"}],
            StartTime=started - _WINDOW_BEFORE,
            EndTime=started + _WINDOW_AFTER,
        )
        for page in results:
            for event in page["Events"]:
                record = json.loads(event["CloudTrailEvent"])
                if (record.get("responseElements") or {}).get("executionArn") == execution:
                    user_identity = record["userIdentity"]
    if user_identity is None:
        raise IdentityUnknown(
            f"CloudTrail has no StartExecution event for {execution} yet. Events can take minutes to appear."
        )
    return user_identity


def parse_identity(
    user_identity: Mapping[str, Any], personal_identities: Sequence[str] = ()
) -> CallerIdentity:
    """Convert a CloudTrail `userIdentity` object to a CallerIdentity.

    One person can assume several roles and choose the session name and source identity (IAM User Guide,
    "Monitor and control actions taken with assumed roles"). A session therefore identifies a person only if
    IAM Identity Center created it or its role matches `personal_identities`.

    Raises:
        IdentityUnknown: The object has neither `arn` nor `invokedBy`.
    """
    arn = str(user_identity.get("arn") or user_identity.get("invokedBy") or "")
    if not arn:
        raise IdentityUnknown("The CloudTrail event does not identify the caller.")

    context = user_identity.get("sessionContext") or {}
    issuer = context.get("sessionIssuer") or {}
    match user_identity.get("type"):
        case "IAMUser":
            return _identify_user(arn, user_identity, personal_identities)
        case "FederatedUser" if issuer.get("type") == "IAMUser":
            # The caller chooses the federated user's name, so use the issuing user.
            return _identify_user(arn, issuer, personal_identities)
        case "AssumedRole":
            session = _identify_session(
                arn, str(issuer.get("arn") or ""), context.get("sourceIdentity"), personal_identities
            )
            # A session's own principalId contains the user name, so it changes with a rename.
            user = user_identity.get("onBehalfOf") or {}
            return replace(session, principal_id=str(user.get("userId") or ""))
        case _:
            # AWS services and the root user do not identify an individual.
            return CallerIdentity(arn=arn, person="", canonical_arn=arn)


def _identify_user(
    arn: str, principal: Mapping[str, Any], personal_identities: Sequence[str]
) -> CallerIdentity:
    user = str(principal.get("arn") or "")
    directory = "IAM"
    if _matches_any(user, personal_identities):
        directory = ""
    return CallerIdentity(
        arn=arn,
        person=user,
        canonical_arn=user,
        directory=directory,
        principal_id=str(principal.get("principalId") or ""),
    )


def _identify_session(
    arn: str, issuer: str, source: str | None, personal_identities: Sequence[str]
) -> CallerIdentity:
    role, _, session = arn.rpartition("/")
    if _SSO_ROLE_PATH in issuer:
        return CallerIdentity(
            arn=arn, person=f"user {session}", canonical_arn=arn, directory="IAM Identity Center"
        )

    any_session = f"{role}/*"
    if not _matches_any(any_session, personal_identities):
        return CallerIdentity(arn=arn, person="", canonical_arn=any_session)
    if source:
        return CallerIdentity(arn=arn, person=f"source identity {source}", canonical_arn=any_session)
    return CallerIdentity(arn=arn, person=role, canonical_arn=any_session)


def _matches_any(canonical_arn: str, patterns: Sequence[str]) -> bool:
    return any(fnmatch.fnmatchcase(canonical_arn, pattern) for pattern in patterns)
