"""Secrets stay masked across property aliases and definition substitutions."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.compare import Context, compare
from driftwarden.model import ABSENT, UNKNOWN, Cause, Change, Record, SecretText
from driftwarden.secrets import Bound, conceal, learn_live
from driftwarden.secrets.resolve import Unresolved

MACHINE = "AWS::StepFunctions::StateMachine"
KEY = "AWS::KMS::Key"
PW = "{{resolve:secretsmanager:pw}}"
CURRENT, OTHER = "canary-current-1", "zanary-other-2"
NOBODYS = Unresolved(cause=Cause.UNRESOLVED_TOKEN, reason="nobody resolves it")

Make = Callable[..., Record]
Bind = Callable[..., Bound]


def definition(password: str, **more: Any) -> dict[str, Any]:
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


def machine(make_record: Make, form: Callable[[Any], dict[str, Any]], given: Any, **more: Any) -> Record:
    template = {**form(definition("Bearer ${Password}", Comment="for ${Shop}")), "RoleArn": "r"}
    names = {"DefinitionSubstitutions": {"Password": given, "Shop": "the shop"}}
    return make_record({**template, **names}, resource_type=MACHINE, **more)


def live(password: str, **more: Any) -> dict[str, Any]:
    return {"Definition": definition(password, Comment="for the shop", **more), "RoleArn": "r"}


def changes(record: Record, bound: Bound, aws: dict[str, Any]) -> tuple[Change, ...]:
    context = Context(region="eu-west-1", account_id="111122223333", stack="Shop", siblings={})
    learn_live(aws, record, bound)
    return conceal(compare(record, bound.values, aws, context).changes, bound, record)


@forms
def test_definition_contains_resolved_secret(make_record: Make, bind_to: Bind, form: Any) -> None:
    record = machine(make_record, form, PW)
    bound = bind_to(record, pw=CURRENT)
    assert changes(record, bound, live(f"Bearer {CURRENT}")) == ()
    (document,) = (bound.values[name] for name in form(None))
    auth = document["States"]["Call"]["Parameters"]["Auth"]
    assert auth == f"Bearer {CURRENT}"
    assert isinstance(auth, SecretText)


@forms
def test_rotated_secret_in_definition_is_masked_drift(
    make_record: Make, bind_to: Bind, as_text: Any, form: Any
) -> None:
    record = machine(make_record, form, PW)
    found = changes(record, bind_to(record, pw=CURRENT), live(f"Bearer {OTHER}"))
    ((path, state, aws),) = [(change.path[1:], change.state, change.aws) for change in found]
    assert (path, state, aws) == (("States", "Call", "Parameters", "Auth"), f"Bearer {PW}", "***")
    assert CURRENT not in as_text(found) + repr(found)
    assert OTHER not in as_text(found) + repr(found)


@forms
def test_other_definition_edit_is_shown(make_record: Make, bind_to: Bind, form: Any) -> None:
    record = machine(make_record, form, PW)
    for password in (CURRENT, OTHER):
        found = changes(record, bind_to(record, pw=CURRENT), live(f"Bearer {password}", StartAt="Other"))
        assert ("StartAt", "Call", "Other") in [(c.path[-1], c.state, c.aws) for c in found]


@forms
@pytest.mark.parametrize("extra", [{"TimeoutSeconds": 5}, {"Comment": "by hand"}])
def test_key_added_to_definition_is_drift(
    make_record: Make, bind_to: Bind, form: Any, extra: dict[str, Any]
) -> None:
    record = machine(make_record, form, PW)
    aws = live(f"Bearer {CURRENT}")
    aws["Definition"] |= extra
    assert [change.path[1:] for change in changes(record, bind_to(record, pw=CURRENT), aws)] == [tuple(extra)]


@forms
@pytest.mark.parametrize("answer", [CURRENT, NOBODYS])
def test_secret_removed_from_definition_is_drift(
    make_record: Make, bind_to: Bind, form: Any, answer: Any
) -> None:
    record = machine(make_record, form, PW)
    aws = live("")
    del aws["Definition"]["States"]["Call"]["Parameters"]["Auth"]
    (change,) = changes(record, bind_to(record, pw=answer), aws)
    assert (change.path[-1], change.state, change.aws) == ("Auth", f"Bearer {PW}", ABSENT)
    assert changes(record, bind_to(record, pw=answer), {"RoleArn": "r"})


@forms
def test_definition_returned_as_string_is_equivalent(
    make_record: Make, bind_to: Bind, as_text: Any, form: Any
) -> None:
    record = machine(make_record, form, PW)
    bound = bind_to(record, pw=CURRENT)

    def answered(password: str) -> dict[str, Any]:
        return {"DefinitionString": json.dumps(live(password)["Definition"]), "RoleArn": "r"}

    assert changes(record, bound, answered(f"Bearer {CURRENT}")) == ()
    found = changes(record, bound, answered(f"Bearer {OTHER}"))
    assert found
    assert OTHER not in as_text(found)


MASKED = {"no_echo_leaves": (("DefinitionSubstitutions", "Password"),)}


@forms
@pytest.mark.parametrize(
    ("given", "more"),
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
    make_record: Make, bind_to: Bind, form: Any, given: Any, more: Any
) -> None:
    record = machine(make_record, form, given, **more)
    bound = bind_to(record, pw=NOBODYS)
    aws = live(f"Bearer {OTHER}")
    assert changes(record, bound, aws) == ()
    assert bound.cause is Cause.UNRESOLVED_TOKEN
    assert bound.reason
    assert set(bound.unwritable) <= {"Definition", "DefinitionString"} and bound.unwritable
    aws["Definition"]["StartAt"] = "Other"
    assert [change.path[1:] for change in changes(record, bound, aws)] == [("StartAt",)]


@forms
def test_fully_masked_substitutions_skip_all_variables(make_record: Make, bind_to: Bind, form: Any) -> None:
    template = {**form(definition("Bearer ${Password}")), "DefinitionSubstitutions": "***"}
    record = make_record(template, resource_type=MACHINE, no_echo_leaves=(("DefinitionSubstitutions",),))
    bound = bind_to(record)
    assert changes(record, bound, {"Definition": definition(f"Bearer {OTHER}")}) == ()
    assert bound.cause is Cause.UNRESOLVED_TOKEN


def test_unquoted_variable_is_substituted(make_record: Make, bind_to: Bind) -> None:
    text = '{"StartAt": "A", "TimeoutSeconds": ${Seconds}, "Comment": "${Password}"}'
    names = {"Seconds": PW, "Password": "plain"}
    record = make_record({"DefinitionString": text, "DefinitionSubstitutions": names}, resource_type=MACHINE)
    bound = bind_to(record, pw="300")
    aws = {"Definition": {"StartAt": "A", "TimeoutSeconds": 300, "Comment": "plain"}}
    assert changes(record, bound, aws) == ()
    aws["Definition"]["TimeoutSeconds"] = 301
    (change,) = changes(record, bound, aws)
    assert change.aws == "***"


def test_definition_without_secrets_stays_a_string(make_record: Make, bind_to: Bind) -> None:
    template = {"DefinitionString": '{"Resource": "${Task}"}', "DefinitionSubstitutions": {"Task": "arn:f"}}
    record = make_record(template, resource_type=MACHINE)
    bound = bind_to(record)
    assert bound.values["DefinitionString"] == '{"Resource": "arn:f"}'
    for aws in ({"DefinitionString": '{"Resource":"arn:f"}'}, {"Definition": {"Resource": "arn:f"}}):
        assert changes(record, bound, aws) == ()
    assert changes(record, bound, {"DefinitionString": '{"Resource":"arn:g"}'})


@forms
@pytest.mark.parametrize("given", [PW, "***"])
def test_observed_plaintext_is_masked(
    make_record: Make, bind_to: Bind, as_text: Any, form: Any, given: str
) -> None:
    more = MASKED if given == "***" else {}
    record = machine(make_record, form, given, observed=live(f"Bearer {CURRENT}"), **more)
    bound = bind_to(record, pw="canary-new-3")
    assert changes(record, bound, live(f"Bearer {CURRENT}")) == ()
    aws = live(f"Bearer {OTHER}", StartAt="Other")
    found = changes(record, bound, aws)
    assert {change.path[-1] for change in found} == {"Auth", "StartAt"}
    whole = conceal(
        [Change(path=("Definition",), state=bound.values["Definition"], aws=aws["Definition"])], bound, record
    )
    for text in (as_text(found), as_text(whole)):
        assert CURRENT not in text
        assert OTHER not in text
    assert "Other" in as_text(whole)


def test_s3_definition_with_secret_substitution_is_fully_masked(make_record: Make, bind_to: Bind) -> None:
    template = {"DefinitionS3Location": {"Bucket": "b"}, "DefinitionSubstitutions": {"Password": PW}}
    record = make_record(template, resource_type=MACHINE)
    bound = bind_to(record, pw=CURRENT)
    (shown,) = conceal([Change(path=("Definition",), aws=definition(OTHER))], bound, record)
    assert shown.aws == "***"


POLICY = {"Version": "2012-10-17", "Statement": [{"Sid": PW, "Effect": "Allow", "Action": "kms:*"}]}


@pytest.mark.parametrize("policy", [POLICY, json.dumps(POLICY)], ids=["object", "text"])
def test_document_is_masked_as_string_and_as_object(
    make_record: Make, bind_to: Bind, as_text: Any, policy: Any
) -> None:
    record = make_record({"KeyPolicy": policy, "Description": "d"}, resource_type=KEY)
    bound = bind_to(record, pw=CURRENT)

    def held(sid: str, action: str = "kms:*") -> dict[str, Any]:
        return {**POLICY, "Statement": [{"Sid": sid, "Effect": "Allow", "Action": action}]}

    for aws in (held(CURRENT), json.dumps(held(CURRENT))):
        assert changes(record, bound, {"KeyPolicy": aws, "Description": "d"}) == ()
    for aws in (held(OTHER), json.dumps(held(OTHER)), held(CURRENT, "kms:Get*")):
        found = changes(record, bound, {"KeyPolicy": aws, "Description": "d"})
        assert found
        assert CURRENT not in as_text(found)
        assert OTHER not in as_text(found)


@pytest.mark.parametrize("policy", [POLICY, json.dumps(POLICY)], ids=["object", "text"])
def test_unresolved_reference_hides_no_other_edit(make_record: Make, bind_to: Bind, policy: Any) -> None:
    record = make_record({"KeyPolicy": policy}, resource_type=KEY)
    bound = bind_to(record, pw=NOBODYS)
    statement = {"Sid": OTHER, "Effect": "Allow", "Action": "kms:*"}
    assert changes(record, bound, {"KeyPolicy": {**POLICY, "Statement": [statement]}}) == ()
    statement["Action"] = "kms:Get*"
    assert changes(record, bound, {"KeyPolicy": {**POLICY, "Statement": [statement]}})


ENVIRONMENT = {"Environment": {"variables": {"KEY": PW, "MODE": "a"}}}
FUNCTION = "AWS::Lambda::Function"


def test_mask_ignores_case_of_schema_fields(make_record: Make, bind_to: Bind, as_text: Any) -> None:
    record = make_record(ENVIRONMENT, resource_type=FUNCTION)
    bound = bind_to(record, pw=CURRENT)
    aws = {"Environment": {"Variables": {"KEY": CURRENT, "MODE": "a"}}}
    assert changes(record, bound, aws) == ()
    aws["Environment"]["Variables"]["KEY"] = OTHER
    found = changes(record, bound, aws)
    shown = conceal([Change(path=("Environment",), aws=aws["Environment"])], bound, record)
    assert found
    assert OTHER not in as_text(found) + as_text(shown)
    assert "'MODE': 'a'" in as_text(shown)


def test_no_echo_path_ignores_case_of_schema_fields(make_record: Make, bind_to: Bind, as_text: Any) -> None:
    captured = {"Environment": {"Variables": {"KEY": CURRENT, "MODE": "a"}}}
    record = make_record(
        {"Environment": {"variables": {"KEY": "***", "MODE": "a"}}},
        captured,
        resource_type=FUNCTION,
        no_echo_leaves=(("Environment", "variables", "KEY"),),
    )
    bound = bind_to(record)
    assert bound.values["Environment"]["Variables"]["KEY"] is UNKNOWN
    aws = {"Environment": {"Variables": {"KEY": OTHER, "MODE": "b"}}}
    found = changes(record, bound, aws)
    assert [change.path[-1] for change in found] == ["MODE"]
    shown = as_text(conceal([Change(path=("Environment",), aws=aws["Environment"])], bound, record))
    assert OTHER not in shown + as_text(bound.shown)
    assert CURRENT not in shown + as_text(bound.shown)


def test_user_map_keys_are_case_sensitive(make_record: Make, bind_to: Bind) -> None:
    template = {"Environment": {"Variables": {"KEY": "***", "key": "a"}}}
    leaves = (("Environment", "Variables", "KEY"),)
    record = make_record(template, resource_type=FUNCTION, no_echo_leaves=leaves)
    bound = bind_to(record)
    assert bound.values["Environment"]["Variables"] == {"KEY": UNKNOWN, "key": "a"}
