"""Four-eyes checks. Identities come from CloudTrail, because self-reported names cannot be trusted."""

from __future__ import annotations

import fnmatch
import json
from collections.abc import Mapping, Sequence
from datetime import datetime, timedelta
from typing import Any, Final

from botocore.exceptions import BotoCoreError, ClientError

from driftwarden.clients import Clients
from driftwarden.errors import IdentityUnknown, NotAllowed
from driftwarden.frozen import dataclass
from driftwarden.gate.documents import Decision
from driftwarden.gate.witness import Seen, Witness
from driftwarden.refusals import describe

# The CloudTrail event time and the execution's start time differ slightly.
_BEFORE: Final = timedelta(seconds=30)
_AFTER: Final = timedelta(seconds=60)
_SSO: Final = ":role/aws-reserved/sso.amazonaws.com/"
"""Role path reserved for IAM Identity Center.

Only that service can create or assume these roles, and it names sessions after the user (IAM Identity Center
User Guide, "Referencing permission sets").
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class Identity:
    """The principal that started an execution.

    Attributes:
        arn: The ARN that CloudTrail recorded.
        person: Identifier of the individual; empty if the principal may be shared.
        canonical_arn: The ARN without caller-chosen parts, such as the session name.
        directory: The identity store in which `person` is unique; one person may exist in several. Empty for
            a principal listed in `personal_identities`.
    """

    arn: str
    person: str
    known_as: str
    directory: str = ""

    def is_apart_from(self, other: Identity) -> bool:
        """Return whether the two identities are known to be different people."""
        comparable = self.directory == other.directory or not (self.directory and other.directory)
        return comparable and self.person != other.person


@dataclass(frozen=True, slots=True, kw_only=True)
class People:
    """A deployment's rules for who may approve, as ARN glob patterns.

    Attributes:
        approvers: Allowed approvers. If empty, any principal that may start `decide` is allowed.
        groups: Members by group name. One member of every group must approve.
        personal_identities: Users and roles that each belong to one person who has no other identity.
    """

    approvers: Sequence[str] = ()
    groups: Mapping[str, Sequence[str]]
    personal: Sequence[str] = ()

    def behind(self, run: Seen, decision: Decision, witness: Witness) -> tuple[Identity, list[Identity]]:
        """Look up a run's requester and approvers in CloudTrail and check them against this policy.

        Returns:
            The requester and the list of approvers.

        Raises:
            IdentityUnknown: CloudTrail does not have all the events yet. This can take minutes.
            NotAllowed: The identities violate the policy.
        """
        asked = witness.described(str(run.given["request"]), witness.machines.revert)
        decided = [witness.described(one, witness.machines.decide) for one in decision.executions]
        requester, *approvers = (self._starter(one, witness.clients) for one in (asked, *decided))
        self.check(requester, approvers)
        return requester, approvers

    def _starter(self, seen: Seen, clients: Clients) -> Identity:
        return identity_of(caller(clients, seen.arn, seen.started), self.personal)

    def check(self, requester: Identity, approvers: Sequence[Identity]) -> None:
        """Enforce the four-eyes rule and the approver lists.

        Raises:
            NotAllowed: A principal is shared, two principals may be the same person, an approver is not
                allowed, or a required group did not approve.
        """
        for one in (requester, *approvers):
            if not one.person:
                raise NotAllowed(
                    f"{one.arn} does not identify an individual, and a revert requires two people. "
                    "Nothing was changed. Request and approve as IAM Identity Center or IAM users, "
                    "or add the role to personal_identities."
                )
        for number, approver in enumerate(approvers):
            if not approver.is_apart_from(requester):
                raise NotAllowed(
                    f"Approver {approver.arn} and requester {requester.arn} may be the same person, and a "
                    "revert requires two people. Nothing was changed. Request the revert again and use a "
                    "different approver."
                )
            for other in approvers[:number]:
                if not approver.is_apart_from(other):
                    raise NotAllowed(
                        f"Approvers {other.arn} and {approver.arn} may be the same person, so they count "
                        "once. Nothing was changed. Request the revert again and add a different approver."
                    )
            if self.approvers and not _is_any(approver.known_as, self.approvers):
                raise NotAllowed(
                    f"{approver.arn} is not an allowed approver. Nothing was changed. Request the revert "
                    "again and use one of the configured approvers."
                )
        self._check_groups(approvers)

    def _check_groups(self, approvers: Sequence[Identity]) -> None:
        missing = [
            name
            for name, members in self.groups.items()
            if not any(_is_any(one.known_as, members) for one in approvers)
        ]
        if missing:
            raise NotAllowed(
                f"Required approval is missing from: {', '.join(sorted(missing))}. Nothing was changed. "
                "Request the revert again and include an approver from each group."
            )


def caller(clients: Clients, execution: str, started: datetime) -> Mapping[str, Any]:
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
    who: Mapping[str, Any] | None = None
    pages = clients.reader("cloudtrail").get_paginator("lookup_events")
    try:
        found = pages.paginate(
            LookupAttributes=[{"AttributeKey": "EventName", "AttributeValue": "StartExecution"}],
            StartTime=started - _BEFORE,
            EndTime=started + _AFTER,
        )
        for page in found:
            for event in page["Events"]:
                told = json.loads(event["CloudTrailEvent"])
                if (told.get("responseElements") or {}).get("executionArn") == execution:
                    who = told["userIdentity"]
    except (BotoCoreError, ClientError) as error:
        raise IdentityUnknown(
            f"Failed to look up who started {execution} ({describe(error)}). Allow cloudtrail:LookupEvents."
        ) from error
    if who is None:
        raise IdentityUnknown(
            f"CloudTrail has no StartExecution event for {execution} yet. The revert cannot run without it."
        )
    return who


def identity_of(told: Mapping[str, Any], personal: Sequence[str] = ()) -> Identity:
    """Convert a CloudTrail `userIdentity` object to a CallerIdentity.

    One person can assume several roles and choose the session name and source identity (IAM User Guide,
    "Monitor and control actions taken with assumed roles"). A session therefore identifies a person only if
    IAM Identity Center created it or its role matches `personal_identities`.

    Raises:
        IdentityUnknown: The object has neither `arn` nor `invokedBy`.
    """
    arn = str(told.get("arn") or told.get("invokedBy") or "")
    if not arn:
        raise IdentityUnknown("The CloudTrail event does not identify the caller. The revert cannot run.")
    context = told.get("sessionContext") or {}
    issuer = context.get("sessionIssuer") or {}
    match told.get("type"):
        case "IAMUser":
            return _user(arn, arn, personal)
        case "FederatedUser" if issuer.get("type") == "IAMUser":
            # The caller chooses the federated user's name, so use the issuing user.
            return _user(arn, str(issuer["arn"]), personal)
        case "AssumedRole":
            return _session(arn, str(issuer.get("arn") or ""), context.get("sourceIdentity"), personal)
        case _:
            # AWS services and the root user do not identify an individual.
            return Identity(arn=arn, person="", known_as=arn)


def _user(arn: str, user: str, personal: Sequence[str]) -> Identity:
    return Identity(arn=arn, person=user, known_as=user, directory="" if _is_any(user, personal) else "IAM")


def _session(arn: str, issuer: str, source: str | None, personal: Sequence[str]) -> Identity:
    role, _, session = arn.rpartition("/")
    if _SSO in issuer:
        return Identity(arn=arn, person=f"user {session}", known_as=arn, directory="IAM Identity Center")
    any_session = f"{role}/*"
    if not _is_any(any_session, personal):
        return Identity(arn=arn, person="", known_as=any_session)
    return Identity(arn=arn, person=f"source identity {source}" if source else role, known_as=any_session)


def _is_any(known_as: str, patterns: Sequence[str]) -> bool:
    return any(fnmatch.fnmatchcase(known_as, pattern) for pattern in patterns)
