"""Turns the responses that an edit can get into inputs for the Step Functions console.

The UI has a form for each response, with a checkbox for each further value of the edit. A stored page has no
forms, so a response gets one input with the values that the form includes, and another with all of them. A
token names its findings, so the first further values also get a signed input each.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Final, NamedTuple

from driftwarden.core.findings import Finding, SuppressionKind
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.rules.ignore_rules import IgnoreRule
from driftwarden.core.severity import SeverityLevel
from driftwarden.core.unmanaged import UNMANAGED_PATH
from driftwarden.core.value_key import ValueKey
from driftwarden.reports.stack_commands import format_gate_input
from driftwarden.responses.choices import CRITICAL_CAUTION, Option, ResponseChoice, StoredEdit
from driftwarden.responses.inputs import SignedAction, format_input
from driftwarden.responses.review import NotAcceptableError, review_finding
from driftwarden.responses.rule_text import is_in_address_list, must_pin_value
from driftwarden.wording.next_steps import NextStep

_MAX_SINGLE_INPUTS: Final = 4
_NO_KEY: Final = NextStep("The last scan could not sign an input, as the top of this page says")
_ACCEPT_COVERS: Final = "An acceptance covers only the live value above. Any other value alerts again."


class Input(NamedTuple):
    """One line of JSON.

    Attributes:
        paths: The properties that it covers, unless the edit has only one.
        warnings: What to check before using it.
    """

    text: str
    paths: Sequence[str] = ()
    warnings: Sequence[str] = ()


class EditResponse(NamedTuple):
    """One way to respond to an edit. Without `inputs`, its `steps` say why not, and what to do instead.

    Attributes:
        action: `accept`, `ignore`, `withdraw`, `revert` or `keep`.
        effect: A few words beside the label.
        scope: Sentences that say what else an input covers, and what it does not.
    """

    action: str
    label: str
    effect: str
    inputs: Sequence[Input] = ()
    steps: Sequence[NextStep] = ()
    scope: Sequence[str] = ()


@dataclass(frozen=True, slots=True)
class EditInputs:
    """Lists the responses to one edit. Without the `key`, only a revert has an input."""

    edit: StoredEdit
    key: ValueKey | None
    now: datetime

    def iter_responses(self) -> Iterator[EditResponse]:
        """Yield the responses to an open edit, in the order of the UI."""
        choices = self.edit.choices
        if choice := choices.get("revert"):
            inputs = [self._describe(format_gate_input(*_list_ids(part)), part) for part in _split(choice)]
            effect = "Restore the expected value, after approval"
            yield EditResponse("revert", "Revert", effect, inputs, choice.steps)
        if choice := choices.get("accept"):
            effect = "Stop alerts until the value changes again"
            response = EditResponse(
                "accept", "Accept", effect, scope=[_ACCEPT_COVERS, *self._warn_of_request()]
            )
            yield self._add_inputs(
                "accept", response, choice._replace(options=self._keep_acceptable(choice.options))
            )
        if choice := choices.get("ignore"):
            yield from self._iter_rules(choice)
        if choice := choices.get("keep"):
            yield EditResponse("keep", "Keep", "Change the template to match", steps=choice.steps)

    def build_withdrawal(self, rules: Sequence[IgnoreRule] | None) -> EditResponse:
        """Return the response to a suppressed edit. See `StoredEdit.offer_withdrawal` for `rules`."""
        label = "Withdraw the acceptance"
        scope = []
        if self.edit.suppression_kind is SuppressionKind.RULE:
            label = "Withdraw the rule"
            scope.append("Any other edit of this stack that the ignore rule suppresses alerts again too.")
        response = EditResponse("withdraw", label, "The edit alerts again, and can be reverted", scope=scope)
        return self._add_inputs("withdraw", response, self.edit.offer_withdrawal(rules))

    def _iter_rules(self, choice: ResponseChoice) -> Iterator[EditResponse]:
        role = self.edit.tool_role
        ids = _list_ids(choice.options)
        findings = [item.finding for item in self.edit.items if item.finding and item.id in ids]
        if role and choice.options:
            effect = f"Add an ignore rule for the edits of role {role}"
            response = EditResponse(
                "ignore", "Ignore this role", effect, scope=_describe_role_rules(findings, role)
            )
            yield self._add_inputs("ignore", response, choice, by=role)
        if not (choice.options and self.edit.needs_role):
            effect = "Add an ignore rule for an edit that keeps coming back"
            response = EditResponse("ignore", "Ignore", effect, scope=_describe_rules(findings))
            yield self._add_inputs("ignore", response, choice)

    def _warn_of_request(self) -> list[str]:
        """A scanner does not know which reverts have been requested."""
        if self.edit.choices.get("revert", ResponseChoice()).options:
            return ["It also stops any requested revert of this value."]
        return []

    def _keep_acceptable(self, options: Sequence[Option]) -> list[Option]:
        """Drop the values that would be refused, and warn of critical ones. The UI's preview does that."""
        items = {item.id: item for item in self.edit.items}
        kept = []
        for option in options:
            try:
                review_finding(self.edit.session, replace(items[option.id], is_named=True))
            except NotAcceptableError:
                continue
            if items[option.id].level is SeverityLevel.CRITICAL:
                kept.append(option._replace(warning=CRITICAL_CAUTION))
            else:
                kept.append(option)
        return kept

    def _add_inputs(
        self, action: SignedAction, response: EditResponse, choice: ResponseChoice, by: str = ""
    ) -> EditResponse:
        if not choice.options:
            return response._replace(steps=choice.steps, scope=())
        if self.key is None:
            return response._replace(steps=[_NO_KEY], scope=())
        tracked = {item.id: item.stored.tracked for item in self.edit.items if item.stored.tracked}
        inputs = []
        for part in _split(choice, alone=_MAX_SINGLE_INPUTS):
            findings = [tracked[option.id] for option in part]
            text = format_input(action, self.edit.leading.stack, findings, self.key, self.now, by=by)
            inputs.append(self._describe(text, part))
        return response._replace(inputs=inputs, steps=choice.steps)

    def _describe(self, text: str, options: Sequence[Option]) -> Input:
        paths = [option.path for option in options] if self.edit.items[1:] else []
        return Input(text, paths, [*dict.fromkeys(option.warning for option in options if option.warning)])


def _split(choice: ResponseChoice, alone: int = 0) -> list[Sequence[Option]]:
    """Return the options that a form includes by default, up to `alone` others one by one, and then all."""
    included = [option for option in choice.options if not option.is_optional]
    parts: list[Sequence[Option]] = [included] if included else []
    parts += [[option] for option in choice.options if option.is_optional][:alone]
    if choice.options and choice.options not in parts:
        parts.append(choice.options)
    return parts


def _list_ids(options: Sequence[Option]) -> list[str]:
    return [option.id for option in options]


def _describe_rules(findings: Sequence[Finding]) -> list[str]:
    """Say what the rules of `format_ignore_rule` cover."""
    sentences = []
    for finding in findings:
        subject = "this property" if len(findings) == 1 else format_path(finding.path)
        if must_pin_value(finding):
            sentences.append(f"The rule covers only this value of {subject}, whenever anyone sets it.")
        else:
            sentences.append(
                f"The rule also covers any later value of {subject}, whoever sets it, up to "
                f"{finding.severity.highest_level} severity."
            )
    return [*sentences, "It applies only to this resource, in this stack."]


def _describe_role_rules(findings: Sequence[Finding], role: str) -> list[str]:
    """Say what the rules of `format_author_rule` and `format_creator_rule` cover."""
    if findings[0].path == (UNMANAGED_PATH,):
        return [
            f"The rule also covers whatever role {role} creates in this account and region, unless that is "
            "critical."
        ]
    sentences = []
    for finding in findings:
        subject = "any later value of this property"
        if is_in_address_list(finding):
            subject = f"any entry of {format_path(finding.path[:1])}"
        elif findings[1:]:
            subject = f"any later value of {format_path(finding.path)}"
        level = max(finding.severity.highest_level, SeverityLevel.HIGH, key=lambda level: level.rank)
        sentences.append(f"The rule also covers {subject} that role {role} sets, up to {level} severity.")
    return [*dict.fromkeys(sentences), "Anyone else's edit still alerts."]
