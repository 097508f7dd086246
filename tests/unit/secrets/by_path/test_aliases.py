"""Secrets stay masked across property aliases and definition substitutions."""

import json
from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.compare.comparison import compare
from driftwarden.core.difference import Difference
from driftwarden.core.findings import Finding
from driftwarden.core.model import ABSENT, UNKNOWN, NotComparedCause, ResourceState, SecretText
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.secrets.by_path.aliases import casefold_path, get_ignoring_case, get_substitution_targets
from driftwarden.secrets.output.collect import register_live_secrets
from driftwarden.secrets.output.resolved_baseline import ResolvedBaseline
from driftwarden.secrets.resolve.fetch import UnresolvedReference
from tests.support.scanners import make_record
from tests.support.secrets.builders import build_findings

MACHINE = "AWS::StepFunctions::StateMachine"
KEY = "AWS::KMS::Key"
PW = "{{resolve:secretsmanager:pw}}"
CURRENT, OTHER = "canary-current-1", "zanary-other-2"
UNSUPPORTED = UnresolvedReference(cause=NotComparedCause.UNRESOLVED_TOKEN, reason="nobody resolves it")

Resolve = Callable[..., ResolvedBaseline]


def build_definition(password: str, **more: Any) -> dict[str, Any]:
    return {
        "StartAt": "Call",
        "States": {"Call": {"Type": "Task", "Parameters": {"Auth": password, "Mode": "a"}}},
        **more,
    }


FORMS: dict[str, Callable[[Any], dict[str, Any]]] = {
    "text": lambda document: {"DefinitionString": json.dumps(document)},
    "object": lambda document: {"Definition": document},
}
forms = pytest.mark.parametrize("form", FORMS.values(), ids=FORMS.keys())


def build_state_machine(
    form: Callable[[Any], dict[str, Any]], substitution: Any, **more: Any
) -> ResourceState:
    template = {**form(build_definition("Bearer ${Password}", Comment="for ${Shop}")), "RoleArn": "r"}
    names = {"DefinitionSubstitutions": {"Password": substitution, "Shop": "the shop"}}
    return make_record(MACHINE, {**template, **names}, **more)


def build_live(password: str, **more: Any) -> dict[str, Any]:
    return {"Definition": build_definition(password, Comment="for the shop", **more), "RoleArn": "r"}


def get_masked_changes(
    record: ResourceState, baseline: ResolvedBaseline, aws: dict[str, Any]
) -> tuple[Finding, ...]:
    context = ComparisonContext(region="eu-west-1", account_id="111122223333", stack="Shop", siblings={})
    register_live_secrets(aws, record, baseline)
    return build_findings(compare(record, baseline.values, aws, context).changes, baseline, record)


@forms
def test_definition_contains_resolved_secret(resolve_with: Resolve, form: Any) -> None:
    record = build_state_machine(form, PW)
    baseline = resolve_with(record, pw=CURRENT)
    assert get_masked_changes(record, baseline, build_live(f"Bearer {CURRENT}")) == ()
    (document,) = (baseline.values[name] for name in form(None))
    auth = document["States"]["Call"]["Parameters"]["Auth"]
    assert auth == f"Bearer {CURRENT}"
    assert isinstance(auth, SecretText)


@forms
def test_rotated_secret_in_definition_is_masked_drift(
    resolve_with: Resolve, dump_text: Any, form: Any
) -> None:
    record = build_state_machine(form, PW)
    result = get_masked_changes(record, resolve_with(record, pw=CURRENT), build_live(f"Bearer {OTHER}"))
    ((path, state, aws),) = [(change.path[1:], change.expected, change.live) for change in result]
    assert (path, state, aws) == (("States", "Call", "Parameters", "Auth"), f"Bearer {PW}", "***")
    assert CURRENT not in dump_text(result) + repr(result)
    assert OTHER not in dump_text(result) + repr(result)


@forms
def test_other_definition_edit_is_shown(resolve_with: Resolve, form: Any) -> None:
    record = build_state_machine(form, PW)
    for password in (CURRENT, OTHER):
        result = get_masked_changes(
            record, resolve_with(record, pw=CURRENT), build_live(f"Bearer {password}", StartAt="Other")
        )
        assert ("StartAt", "Call", "Other") in [(c.path[-1], c.expected, c.live) for c in result]


@forms
@pytest.mark.parametrize("extra", [{"TimeoutSeconds": 5}, {"Comment": "by hand"}])
def test_key_added_to_definition_is_drift(resolve_with: Resolve, form: Any, extra: dict[str, Any]) -> None:
    record = build_state_machine(form, PW)
    aws = build_live(f"Bearer {CURRENT}")
    aws["Definition"] |= extra
    assert [
        change.path[1:] for change in get_masked_changes(record, resolve_with(record, pw=CURRENT), aws)
    ] == [tuple(extra)]


@forms
@pytest.mark.parametrize("resolution", [CURRENT, UNSUPPORTED])
def test_secret_removed_from_definition_is_drift(resolve_with: Resolve, form: Any, resolution: Any) -> None:
    record = build_state_machine(form, PW)
    aws = build_live("")
    del aws["Definition"]["States"]["Call"]["Parameters"]["Auth"]
    (change,) = get_masked_changes(record, resolve_with(record, pw=resolution), aws)
    assert (change.path[-1], change.expected, change.live) == ("Auth", f"Bearer {PW}", ABSENT)
    assert get_masked_changes(record, resolve_with(record, pw=resolution), {"RoleArn": "r"})


@forms
def test_definition_returned_as_string_is_equivalent(
    resolve_with: Resolve, dump_text: Any, form: Any
) -> None:
    record = build_state_machine(form, PW)
    baseline = resolve_with(record, pw=CURRENT)

    def build_live_properties(password: str) -> dict[str, Any]:
        return {"DefinitionString": json.dumps(build_live(password)["Definition"]), "RoleArn": "r"}

    assert get_masked_changes(record, baseline, build_live_properties(f"Bearer {CURRENT}")) == ()
    result = get_masked_changes(record, baseline, build_live_properties(f"Bearer {OTHER}"))
    assert result
    assert OTHER not in dump_text(result)


MASKED = {"no_echo_leaves": (("DefinitionSubstitutions", "Password"),)}


@forms
@pytest.mark.parametrize(
    ("substitution", "more"),
    [
        ("***", {}),
        ("***", MASKED),
        (PW, {}),
        (None, {}),
        (["x"], {}),
        ("***", {"no_echo_leaves": (("definitionSubstitutions", "Password"),)}),
    ],
)
def test_unknown_substitution_is_skipped_with_reason(
    resolve_with: Resolve, form: Any, substitution: Any, more: Any
) -> None:
    record = build_state_machine(form, substitution, **more)
    baseline = resolve_with(record, pw=UNSUPPORTED)
    aws = build_live(f"Bearer {OTHER}")
    assert get_masked_changes(record, baseline, aws) == ()
    assert baseline.cause is NotComparedCause.UNRESOLVED_TOKEN
    assert baseline.reason
    assert set(baseline.unwritable) <= {"Definition", "DefinitionString"} and baseline.unwritable
    aws["Definition"]["StartAt"] = "Other"
    assert [change.path[1:] for change in get_masked_changes(record, baseline, aws)] == [("StartAt",)]


@forms
def test_fully_masked_substitutions_skip_all_variables(resolve_with: Resolve, form: Any) -> None:
    template = {**form(build_definition("Bearer ${Password}")), "DefinitionSubstitutions": "***"}
    record = make_record(MACHINE, template, no_echo_leaves=(("DefinitionSubstitutions",),))
    baseline = resolve_with(record)
    assert get_masked_changes(record, baseline, {"Definition": build_definition(f"Bearer {OTHER}")}) == ()
    assert baseline.cause is NotComparedCause.UNRESOLVED_TOKEN


def test_unquoted_variable_is_substituted(resolve_with: Resolve) -> None:
    text = '{"StartAt": "A", "TimeoutSeconds": ${Seconds}, "Comment": "${Password}"}'
    names = {"Seconds": PW, "Password": "plain"}
    record = make_record(MACHINE, {"DefinitionString": text, "DefinitionSubstitutions": names})
    baseline = resolve_with(record, pw="300")
    aws = {"Definition": {"StartAt": "A", "TimeoutSeconds": 300, "Comment": "plain"}}
    assert get_masked_changes(record, baseline, aws) == ()
    aws["Definition"]["TimeoutSeconds"] = 301
    (change,) = get_masked_changes(record, baseline, aws)
    assert change.live == "***"


def test_definition_without_secrets_stays_a_string(resolve_with: Resolve) -> None:
    template = {"DefinitionString": '{"Resource": "${Task}"}', "DefinitionSubstitutions": {"Task": "arn:f"}}
    record = make_record(MACHINE, template)
    baseline = resolve_with(record)
    assert baseline.values["DefinitionString"] == '{"Resource": "arn:f"}'
    for aws in ({"DefinitionString": '{"Resource":"arn:f"}'}, {"Definition": {"Resource": "arn:f"}}):
        assert get_masked_changes(record, baseline, aws) == ()
    assert get_masked_changes(record, baseline, {"DefinitionString": '{"Resource":"arn:g"}'})


@forms
@pytest.mark.parametrize("substitution", [PW, "***"])
def test_captured_plaintext_is_masked(
    resolve_with: Resolve, dump_text: Any, form: Any, substitution: str
) -> None:
    more = MASKED if substitution == "***" else {}
    record = build_state_machine(form, substitution, observed=build_live(f"Bearer {CURRENT}"), **more)
    baseline = resolve_with(record, pw="canary-new-3")
    assert get_masked_changes(record, baseline, build_live(f"Bearer {CURRENT}")) == ()
    aws = build_live(f"Bearer {OTHER}", StartAt="Other")
    result = get_masked_changes(record, baseline, aws)
    assert {change.path[-1] for change in result} == {"Auth", "StartAt"}
    whole = build_findings(
        [Difference(path=("Definition",), expected=baseline.values["Definition"], live=aws["Definition"])],
        baseline,
        record,
    )
    for text in (dump_text(result), dump_text(whole)):
        assert CURRENT not in text
        assert OTHER not in text
    assert "Other" in dump_text(whole)


def test_s3_definition_with_secret_substitution_is_fully_masked(resolve_with: Resolve) -> None:
    template = {"DefinitionS3Location": {"Bucket": "b"}, "DefinitionSubstitutions": {"Password": PW}}
    record = make_record(MACHINE, template)
    baseline = resolve_with(record, pw=CURRENT)
    (masked,) = build_findings(
        [Difference(path=("Definition",), live=build_definition(OTHER))], baseline, record
    )
    assert masked.live == "***"


POLICY = {"Version": "2012-10-17", "Statement": [{"Sid": PW, "Effect": "Allow", "Action": "kms:*"}]}


@pytest.mark.parametrize("policy", [POLICY, json.dumps(POLICY)], ids=["object", "text"])
def test_document_is_masked_as_string_and_as_object(
    resolve_with: Resolve, dump_text: Any, policy: Any
) -> None:
    record = make_record(KEY, {"KeyPolicy": policy, "Description": "d"})
    baseline = resolve_with(record, pw=CURRENT)

    def build_key_policy(sid: str, action: str = "kms:*") -> dict[str, Any]:
        return {**POLICY, "Statement": [{"Sid": sid, "Effect": "Allow", "Action": action}]}

    for aws in (build_key_policy(CURRENT), json.dumps(build_key_policy(CURRENT))):
        assert get_masked_changes(record, baseline, {"KeyPolicy": aws, "Description": "d"}) == ()
    for aws in (
        build_key_policy(OTHER),
        json.dumps(build_key_policy(OTHER)),
        build_key_policy(CURRENT, "kms:Get*"),
    ):
        result = get_masked_changes(record, baseline, {"KeyPolicy": aws, "Description": "d"})
        assert result
        assert CURRENT not in dump_text(result)
        assert OTHER not in dump_text(result)


@pytest.mark.parametrize("policy", [POLICY, json.dumps(POLICY)], ids=["object", "text"])
def test_unresolved_reference_hides_no_other_edit(resolve_with: Resolve, policy: Any) -> None:
    record = make_record(KEY, {"KeyPolicy": policy})
    baseline = resolve_with(record, pw=UNSUPPORTED)
    statement = {"Sid": OTHER, "Effect": "Allow", "Action": "kms:*"}
    assert get_masked_changes(record, baseline, {"KeyPolicy": {**POLICY, "Statement": [statement]}}) == ()
    statement["Action"] = "kms:Get*"
    assert get_masked_changes(record, baseline, {"KeyPolicy": {**POLICY, "Statement": [statement]}})


ENVIRONMENT = {"Environment": {"variables": {"KEY": PW, "MODE": "a"}}}
FUNCTION = "AWS::Lambda::Function"


def test_mask_ignores_case_of_schema_fields(resolve_with: Resolve, dump_text: Any) -> None:
    record = make_record(FUNCTION, ENVIRONMENT)
    baseline = resolve_with(record, pw=CURRENT)
    aws = {"Environment": {"Variables": {"KEY": CURRENT, "MODE": "a"}}}
    assert get_masked_changes(record, baseline, aws) == ()
    aws["Environment"]["Variables"]["KEY"] = OTHER
    result = get_masked_changes(record, baseline, aws)
    masked = build_findings([Difference(path=("Environment",), live=aws["Environment"])], baseline, record)
    assert result
    assert OTHER not in dump_text(result) + dump_text(masked)
    assert "'MODE': 'a'" in dump_text(masked)


def test_no_echo_path_ignores_case_of_schema_fields(resolve_with: Resolve, dump_text: Any) -> None:
    captured = {"Environment": {"Variables": {"KEY": CURRENT, "MODE": "a"}}}
    record = make_record(
        FUNCTION,
        {"Environment": {"variables": {"KEY": "***", "MODE": "a"}}},
        captured,
        no_echo_leaves=(("Environment", "variables", "KEY"),),
    )
    baseline = resolve_with(record)
    assert baseline.values["Environment"]["Variables"]["KEY"] is UNKNOWN
    aws = {"Environment": {"Variables": {"KEY": OTHER, "MODE": "b"}}}
    result = get_masked_changes(record, baseline, aws)
    assert [change.path[-1] for change in result] == ["MODE"]
    masked = dump_text(
        build_findings([Difference(path=("Environment",), live=aws["Environment"])], baseline, record)
    )
    assert OTHER not in masked + dump_text(baseline.display_values)
    assert CURRENT not in masked + dump_text(baseline.display_values)


def test_user_map_keys_are_case_sensitive(resolve_with: Resolve) -> None:
    template = {"Environment": {"Variables": {"KEY": "***", "key": "a"}}}
    leaves = (("Environment", "Variables", "KEY"),)
    record = make_record(FUNCTION, template, no_echo_leaves=leaves)
    baseline = resolve_with(record)
    assert baseline.values["Environment"]["Variables"] == {"KEY": UNKNOWN, "key": "a"}


def test_only_the_substitutions_have_target_documents() -> None:
    assert "Definition" in get_substitution_targets(MACHINE, "definitionsubstitutions")
    assert get_substitution_targets(MACHINE, "RoleArn") == ()


def test_case_is_ignored_unless_a_key_matches_exactly() -> None:
    assert casefold_path(("Tags", 0)) == ("tags", 0)
    assert get_ignoring_case({"key": 1, "KEY": 2}, "KEY") == 2
