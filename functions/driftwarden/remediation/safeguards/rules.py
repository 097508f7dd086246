"""Decide which values a revert changes only if their own path is selected.

For example, someone adds a `Deny` statement to a role during an incident. A bulk revert, which selects a
whole stack or resource, keeps that statement. Its `Safeguard` says why.

An intruder can imitate what these rules look for, such as a `managed-by` tag. That only keeps a finding out
of a bulk revert; it never hides one.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Any, Final

from botocore.exceptions import BotoCoreError, ClientError

from driftwarden.compare.children import ChildMatcher
from driftwarden.compare.elements import get_property, replace_element, unwrap_pair
from driftwarden.compare.lossy_text import may_be_damaged
from driftwarden.compare.severity.policies import extract_statements, is_allow
from driftwarden.compare.siblings.owned import list_owning_siblings, list_shared_lists
from driftwarden.core.difference import Difference
from driftwarden.core.findings import Kind
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import ABSENT, ResourceState, SecretText, SeverityLevel
from driftwarden.core.property_paths import iter_strings, map_leaves, overlaps
from driftwarden.remediation.safeguards.deleted_resources import DeletionChecker
from driftwarden.remediation.safeguards.preconditions import list_data_losses
from driftwarden.remediation.safeguards.snapshot_values import is_initial
from driftwarden.remediation.write.desired import DesiredProperties
from driftwarden.resources.registry import find_recreation, get_declared_properties
from driftwarden.resources.skipped import is_skipped
from driftwarden.resources.spec.children import ChildCollection
from driftwarden.resources.spec.policy_targets import EMPTY_POLICY
from driftwarden.resources.spec.warnings import CARRIES_TRAFFIC, RevertWarning
from driftwarden.scan.evaluate.custom_resources import CustomResources
from driftwarden.scan.resource.result import ResourceScanResult
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.scan.snapshots.acceptances import list_acceptances
from driftwarden.secrets import MASK
from driftwarden.secrets.references import REFERENCE_PATTERN

_DENIAL: Final = re.compile(
    r"""\b(?:RuleAction=deny$ | Action\.(?:Block|Captcha|Challenge)\b | ManagedRuleGroupStatement\.Name=
    | ReservedConcurrentExecutions=0$ | (?:PermissionsBoundary|WebACLId)=. | GeoRestriction\.Locations=.
    | PublicAccessBlockConfiguration\.\w+=true$ | FixedResponseConfig\.StatusCode=40[13]$)
    | ^(?:ManagedPolicyArns|Groups)\b.*(?:Quarantine|Deny)""",
    re.VERBOSE | re.IGNORECASE,
)
"""Matches the `path=value` of a field that blocks access without a visible policy statement."""
_TOOL_MARKER: Final = re.compile(
    r"""k8s\.(?:aws|io)/ | kubernetes\.io/ | karpenter\.sh/ | heritage=external-dns | crossplane
    | terraform | pulumi | (?-i:\bDD_) | datadog | new[-_]?relic | dynatrace | autotag_ | custodian | \bc7n
    | FMManaged | control-?tower | quick-?setup
    | managed[-_ ]?by | do[-_ ]?not[-_ ]?(?:delete|remove|modify|edit)""",
    re.VERBOSE | re.IGNORECASE,
)
_STATEMENT_IDENTITY: Final = ("Sid", "Action", "NotAction")
_CUSTOMER_POLICY: Final = re.compile(r"arn:[^:]+:iam::\d{12}:policy/")


@dataclass(frozen=True, slots=True)
class Safeguard:
    """Why a value is left out of a bulk revert, or "" to only warn, and the rated consequence."""

    reason: str
    level: SeverityLevel
    consequence: str
    reopens_access: bool = False


_DENIES: Final = Safeguard(
    "it denies access", SeverityLevel.HIGH, "access that it blocks is possible again", reopens_access=True
)
_REPLACES: Final = Safeguard(
    "it may replace a declared resource that is missing",
    SeverityLevel.HIGH,
    "the stack may be left with neither it nor the declared resource",
)
_HAS_TOOL_MARKER: Final = Safeguard(
    "it is marked as another tool's", SeverityLevel.MEDIUM, "the tool that added it may fail or add it again"
)
_LEFT_TO_TOOL_ROLE: Final = Safeguard(
    "an ignore rule leaves this path to a tool's role",
    SeverityLevel.MEDIUM,
    "the deployed value is restored, which may be older than the tool's last one",
)
_UNKNOWN_OWNER: Final = Safeguard(
    "ownership could not be checked", SeverityLevel.MEDIUM, "another stack may declare it and stop working"
)
_ACCEPTED: Final = Safeguard(
    "it was accepted with another value",
    SeverityLevel.MEDIUM,
    "the deployed value is restored, so the accepted change is undone too",
)


_RESTORES_GRANT: Final = Safeguard(
    "its deletion may have been incident response",
    SeverityLevel.HIGH,
    "the access that it grants is possible again",
    reopens_access=True,
)
_INITIAL: Final = Safeguard(
    "no snapshot has the earlier value",
    SeverityLevel.MEDIUM,
    "AWS's initial value is written, which may not be the value from before the change",
)
_LOSSY_TEXT: Final = Safeguard(
    "its `?` may stand for a non-ASCII character that CloudFormation does not return",
    SeverityLevel.MEDIUM,
    "a `?` is written where your template may have a non-ASCII character",
)


class SafeguardFinder:
    """Finds the safeguards for the differences of one resource."""

    def __init__(
        self, result: ResourceScanResult, scanner: ResourceScanner, deletions: DeletionChecker | None = None
    ) -> None:
        self._deletions = deletions or DeletionChecker(scanner)
        self._custom_resources = CustomResources(scanner.context)
        self._result = result
        self._scanner = scanner
        self._lacks_child: dict[ChildCollection, bool] = {}

    def find(self, difference: Difference) -> Safeguard | None:
        """Return the safeguard against taking away the live value, if any.

        Reads what a scan may not have: an attached customer managed policy, and the siblings that declare
        other elements of the same list.
        """
        if not difference.path:
            return None
        return next(self._iter_safeguards(difference), None)

    def list_all(self, difference: Difference) -> list[Safeguard]:
        """Return the result of `find`, and the safeguards against writing `difference.expected`."""
        found = []
        if safeguard := self.find(difference):
            found.append(safeguard)
        if self._undoes_accepted_change(difference):
            found.append(_ACCEPTED)
        if difference.trusted_roles:
            found.append(_LEFT_TO_TOOL_ROLE)
        if self._writes_damaged_text(difference):
            found.append(_LOSSY_TEXT)
        if _is_detached(difference) and _is_grant(self._result.record):
            found.append(_RESTORES_GRANT)
        if note := self._custom_resources.describe(self._result.record):
            found.append(
                Safeguard(note, SeverityLevel.HIGH, f"{note}, so a part of the deploy may be undone")
            )
        if difference.kind is Kind.UNDECLARED:
            found += (
                Safeguard("it loses data", SeverityLevel.HIGH, text)
                for text in self.list_data_losses(difference)
            )
        if is_initial(difference):
            found.append(_build_initial_safeguard(difference))
        return found

    def list_data_losses(self, difference: Difference) -> tuple[str, ...]:
        """Return the data that writing `difference.expected` deletes, according to the type's declaration."""
        record = self._result.record
        live = self._result.live or {}
        path = difference.path
        if not path:
            return ()
        after = replace_element(record.resource_type, live, path, difference.expected)
        desired = DesiredProperties(values=after, drifted=frozenset({str(path[0])}))
        return list_data_losses(record, desired, live)

    def _undoes_accepted_change(self, difference: Difference) -> bool:
        """Return whether the path was accepted with another value than the one that the revert writes."""
        return any(
            overlaps(difference.printed_path or difference.path, [item.path])
            and unwrap_pair(item.value) != unwrap_pair(difference.expected)
            for item in list_acceptances(self._scanner.state, self._result)
        )

    def _writes_damaged_text(self, difference: Difference) -> bool:
        baseline = self._result.resolved_baseline
        if not (baseline and self._result.record.has_lossy_text):
            return False

        def restore_reference(leaf: Any) -> Any:
            # A secret does not come from the template, but the text around its reference does.
            if isinstance(leaf, SecretText):
                return baseline.originals.get(leaf, leaf)
            return leaf

        written = [map_leaves(difference.expected, restore_reference)]
        if difference.live is ABSENT:
            written = [*difference.path, *written]  # The keys are new too.
        return may_be_damaged(written, difference.live)

    def _iter_safeguards(self, difference: Difference) -> Iterator[Safeguard]:
        """Yield the safeguards against losing the live value, in order of precedence. Only one is used."""
        name = ".".join(map(str, difference.path))
        live = list(_iter_fields(difference.live, name))
        expected = list(_iter_fields(difference.expected, name))

        if _loses_denial(difference.live, difference.expected) or _loses_match(_DENIAL, live, expected):
            yield _DENIES
        # `is_foreign` says whether another stack declares the value. If the answer waits for a running
        # deploy, no safeguard is needed, because the revert then keeps even a selected value.
        if difference.is_foreign.is_unknown and not difference.is_foreign.awaits_deployment:
            yield _UNKNOWN_OWNER
        if difference.kind is Kind.ADDITION:
            yield from self._check_child(difference)
        elif difference.expected is ABSENT:
            yield from self._check_attachment(difference)
        if difference.expected is ABSENT and self._replaces_deleted_target(difference):
            yield _REPLACES
        yield from self._check_declared_warning(difference)
        if _loses_match(_TOOL_MARKER, live, expected):
            yield _HAS_TOOL_MARKER

    def _check_declared_warning(self, difference: Difference) -> Iterator[Safeguard]:
        resource_type = self._result.record.resource_type
        live = self._result.live or {}
        name = str(difference.path[0])
        prop = get_declared_properties(resource_type).get(name)
        if prop and isinstance(prop.warn, RevertWarning) and prop.warn.safeguard:
            after = replace_element(resource_type, live, difference.path, difference.expected)
            if prop.warn.is_triggered_by(after.get(name, ABSENT), live.get(name, ABSENT)):
                reopens_access = prop.warn.safeguard != CARRIES_TRAFFIC
                yield Safeguard(prop.warn.safeguard, SeverityLevel.HIGH, prop.warn.text, reopens_access)

    def _check_child(self, difference: Difference) -> Iterator[Safeguard]:
        """Yield the safeguards against deleting an added child, such as a subscription."""
        if (children := self._result.children) is None:
            return
        collection = children.additions[difference.path].collection
        context = self._scanner.context
        if _list_denials((self._result.live or {}).get("Policies")) and collection.name == "Members":
            yield _DENIES  # A group's denials apply to its members.
        if collection not in self._lacks_child:
            listed = children.read.list_children(collection)
            self._lacks_child[collection] = any(
                ChildMatcher(collection, self._result.record, resources, context.region).find_missing(listed)
                for resources in (context, context.other_stacks)
            )
        if self._lacks_child[collection]:
            yield _REPLACES
        if not isinstance(collection.removal, str) and not collection.removal.in_bulk:
            reason = "it may carry traffic or cannot be recreated identically"
            yield Safeguard(reason, SeverityLevel.HIGH, collection.removal.warning)

    def _check_attachment(self, difference: Difference) -> Iterator[Safeguard]:
        """Yield the safeguards against removing an extra value, such as a policy attached to a role."""
        record = self._result.record
        live = self._result.live or {}
        context = self._scanner.context
        prop = get_property(record.resource_type, (difference.parent or difference).path)
        if prop.schema_path in prop.rules.detachable and _list_denials(live.get("PolicyDocument")):
            yield _DENIES  # The resource is the policy, and the element is a principal.
        if isinstance(difference.live, str) and _CUSTOMER_POLICY.match(difference.live):
            yield from self._check_managed_policy(difference.live)
        # The rest applies only to lists to which other resources of the stack add elements.
        if prop.schema_path not in prop.rules.owned_by:
            return

        # An inline policy can replace a managed one, and the reverse.
        shared = [prop, *list_shared_lists(record)]
        owners = (sibling for other in shared for sibling in list_owning_siblings(record, context, other))
        if any(self._deletions.is_deleted(s.logical_id) for s in owners if not is_skipped(s.resource_type)):
            yield _REPLACES

    def _replaces_deleted_target(self, difference: Difference) -> bool:
        """Return whether a related value is not restored, because it names a deleted resource."""
        record = self._result.record
        shared = {prop.name for prop in list_shared_lists(record)}
        name = difference.path[0]
        related = {name}
        if name in shared or difference.kind is Kind.ADDITION:
            related.update(shared)
        return any(
            self._deletions.find_refusal(record, other)
            for other in self._result.differences
            if other.path[0] in related and other.revertible
        )

    def _check_managed_policy(self, arn: str) -> Iterator[Safeguard]:
        try:
            iam = self._scanner.access.clients.retrying_client("iam")
            version = iam.get_policy(PolicyArn=arn)["Policy"]["DefaultVersionId"]
            document = iam.get_policy_version(PolicyArn=arn, VersionId=version)["PolicyVersion"]["Document"]
        except (BotoCoreError, ClientError):
            # The error names the caller, so it would differ between the planner's and the executor's plan.
            reason = "it may deny access; iam:GetPolicy or iam:GetPolicyVersion failed"
            yield Safeguard(reason, SeverityLevel.MEDIUM, "any denial in the policy no longer applies")
        else:
            if _list_denials(document):
                yield _DENIES


def loses_masked_value(result: ResourceScanResult, difference: Difference, written: Any) -> bool:
    """Return whether a live value that the plan masks is neither in `written` nor a referenced secret."""
    finding = result.redact(difference)
    shown = {*iter_strings(finding.live)}
    if not any(MASK in text for text in shown):
        return False

    recoverable = {"", *shown, *finding.path, *iter_strings(written)}
    if result.resolved_baseline:
        recoverable.update(result.resolved_baseline.originals)
    return not recoverable.issuperset(iter_strings(difference.live))


def restores_masked_value(result: ResourceScanResult, difference: Difference) -> bool:
    """Return whether the revert writes a masked or referenced secret that the resource does not have."""
    shown = {*iter_strings(result.redact(difference).expected)}
    new = {*iter_strings(difference.expected)} - {*shown, *iter_strings(difference.live), *difference.path}
    return bool(new) and any(MASK in text or REFERENCE_PATTERN.search(text) for text in shown)


def _build_initial_safeguard(difference: Difference) -> Safeguard:
    name = format_path(difference.path)
    before = list(_iter_fields(difference.live, name))
    after = list(_iter_fields(difference.expected, name))
    if _loses_match(_DENIAL, after, before):
        # The initial value blocks more, as Block Public Access does. A warning is enough for that.
        return replace(_INITIAL, reason="")
    return _INITIAL


def _is_detached(difference: Difference) -> bool:
    """Return whether an attachment is gone from all its targets, or a policy from one of them."""
    expected = difference.expected
    live = difference.live
    lost_target = isinstance(expected, list) and isinstance(live, list) and len(live) < len(expected)
    if lost_target and len(difference.path) == 1:
        return True
    return not difference.path or live == EMPTY_POLICY


def _is_grant(record: ResourceState) -> bool:
    recreation = find_recreation(record.resource_type)
    statements = extract_statements(record.baseline)
    return bool(recreation and recreation.is_grant) and (not statements or any(map(is_allow, statements)))


def _list_denials(value: Any) -> list[Mapping[str, Any]]:
    return [statement for statement in extract_statements(value) if not is_allow(statement)]


def _loses_denial(live: Any, expected: Any) -> bool:
    """Return whether a denial was added. One with a declared denial's Sid or actions is an edit of that."""
    before = _list_denials(live)
    after = _list_denials(expected)
    if len(before) > len(after):
        return True
    return not all(_has_counterpart(denial, after) for denial in before)


def _has_counterpart(statement: Mapping[str, Any], others: list[Mapping[str, Any]]) -> bool:
    names = [name for name in _STATEMENT_IDENTITY if name in statement]
    return any(statement[name] == other.get(name) for other in others for name in names)


def _loses_match(pattern: re.Pattern[str], live: list[str], expected: list[str]) -> bool:
    """Return whether fewer fields match afterwards. Restoring the value of a declared field loses none."""
    before = list(filter(pattern.search, live))
    after = list(filter(pattern.search, expected))
    return len(after) < len(before)


def _iter_fields(value: Any, name: str) -> Iterator[str]:
    """Yield `path=value` for each leaf, without list indexes."""
    if isinstance(value, Mapping) and value:
        for key, item in value.items():
            yield from _iter_fields(item, f"{name}.{key}")
    elif isinstance(value, list):
        for item in value:
            yield from _iter_fields(item, name)
    elif value is not ABSENT:
        yield f"{name}={value}"
