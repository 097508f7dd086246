"""What a resolved baseline knows about each kind of recorded value."""

import json
from typing import Any

import pytest

from driftwarden.core.model import ABSENT, UNKNOWN, NotComparedCause, Properties, ResourceState, UnknownValue
from driftwarden.secrets.by_path.mask import apply_mask
from driftwarden.secrets.output.resolved_baseline import ResolvedBaseline
from driftwarden.secrets.resolve.baseline import resolve_baseline, unwrap_secrets
from driftwarden.secrets.resolve.fetch import Resolution, ResolvedReference, UnresolvedReference
from driftwarden.secrets.resolve.resolvers import OfflineResolver
from driftwarden.secrets.resolve.substitutions import substitute_documents
from tests.support.scanners import make_record
from tests.support.secrets.builders import FakeResolver, build_state
from tests.support.tables import table

SECRET = "{{resolve:ssm:secret}}"
PLAIN = "{{resolve:ssm:plain}}"
DENIED = "{{resolve:ssm:denied}}"
THROTTLED = "{{resolve:ssm:throttled}}"
UNSUPPORTED = "{{resolve:ssm-secure:a}}"
NOT_KNOWN = "{{unknown:a}}"
RESOLUTIONS: dict[str, str | Resolution] = {
    SECRET: "blue",
    PLAIN: ResolvedReference(text="red", secret=False),
    DENIED: UnresolvedReference(reason="denied", is_unavailable=True),
    THROTTLED: UnresolvedReference(reason="throttled"),
    UNSUPPORTED: UnresolvedReference(reason="unsupported", cause=NotComparedCause.UNRESOLVED_TOKEN),
}
MACHINE = "AWS::StepFunctions::StateMachine"
DATABASE = "AWS::RDS::DBInstance"


def resolve(record: ResourceState, **options: Any) -> ResolvedBaseline:
    return resolve_baseline(record, build_state(record), FakeResolver(RESOLUTIONS), **options)


@table(
    "recorded, value, is_secret",
    {
        "unknown": (NOT_KNOWN, UNKNOWN, False),
        "unknown beside a secret": (NOT_KNOWN + SECRET, UNKNOWN, True),
        "unknown key": ({NOT_KNOWN: 1}, UNKNOWN, True),
        "plain JSON": ('{"a": 1}', '{"a": 1}', False),
        "JSON with a mask": ('{"a": "***"}', {"a": UNKNOWN}, True),
        "JSON with an unknown value": (json.dumps({"a": NOT_KNOWN}), {"a": UNKNOWN}, False),
    },
)
def test_document(recorded: Any, value: Any, is_secret: bool) -> None:
    unknown = UnknownValue(path=("Description",), reason="no event")
    baseline = resolve(make_record("KMS::Key", {"KeyPolicy": recorded}, unknown_values=(unknown,)))
    assert baseline.values == {"KeyPolicy": value}
    assert (baseline.mask is not None) is is_secret


@table(
    "key, shown, originals",
    {
        "secret": (SECRET, "blue", {"blue": SECRET}),
        "plain": (PLAIN, "red", {}),
        "denied": (DENIED, DENIED, {}),
    },
)
def test_reference_in_a_key(key: str, shown: str, originals: dict[str, str]) -> None:
    baseline = resolve(make_record("Test::Thing", {"A": {key: 1}}))
    assert baseline.display_values == {"A": {shown: 1}}
    assert baseline.reference_by_secret_key == originals


@table(
    "text, reason, is_unavailable",
    {
        "denied": (DENIED, "denied", True),
        "throttled": (THROTTLED, "throttled", False),
        "unsupported": (UNSUPPORTED, "unsupported", False),
        "unsupported, then denied": (UNSUPPORTED + DENIED, "denied", True),
        "denied, then unsupported": (DENIED + UNSUPPORTED, "denied", True),
        "throttled, then denied": (THROTTLED + DENIED, "denied", False),
    },
)
def test_gap_names_what_a_user_can_fix(text: str, reason: str, is_unavailable: bool) -> None:
    baseline = resolve(make_record("Test::Thing", {"A": text, "B": 1}))
    assert [gap.reason for gap in baseline.gaps] == [reason]
    assert bool(baseline.unavailable) is is_unavailable
    assert baseline.list_unknown_paths() == (("A",),)


@table(
    "name, live, is_gap, is_provisional",
    {
        "readable": ("EngineVersion", {}, True, False),
        "write-only": ("MasterUserPassword", {}, False, True),
        "write-only, all values wanted": ("MasterUserPassword", None, True, False),
        "cannot be edited": ("CharacterSetName", None, False, False),
    },
)
def test_unknown_value(name: str, live: Properties | None, is_gap: bool, is_provisional: bool) -> None:
    unknown = UnknownValue(path=(name,), reason="no event")
    baseline = resolve(make_record(DATABASE, {name: NOT_KNOWN}, unknown_values=(unknown,)), live=live)
    assert (bool(baseline.gaps), baseline.is_provisional) == (is_gap, is_provisional)


@pytest.mark.parametrize(("password", "is_provisional"), [(SECRET, True), ("***", False)])
def test_skipped_reference_makes_the_baseline_provisional(password: str, is_provisional: bool) -> None:
    record = make_record(DATABASE, {"MasterUserPassword": password})
    assert (
        resolve_baseline(record, build_state(), OfflineResolver(), live={}).is_provisional is is_provisional
    )


def test_override_replaces_the_current_value() -> None:
    assert resolve(
        make_record("Test::Thing", {"A": SECRET}), overrides={SECRET: ResolvedReference(text="old")}
    ).values == {"A": "old"}


def test_captured_plaintext_is_not_displayed() -> None:
    assert resolve(make_record("Test::Thing", {"A": SECRET}, {"A": "old"})).display_values == {"A": "***"}


def test_requests_get_plain_secrets_and_no_placeholders() -> None:
    values = resolve(make_record("Test::Thing", {"A": [SECRET], "B": "***", "C": DENIED})).template_values
    assert values == {"A": ["blue"]}
    assert type(values["A"][0]) is str
    assert unwrap_secrets({"A": ABSENT}) == {}


def test_aliases_have_the_secrets_of_both_names() -> None:
    baseline = resolve(make_record(MACHINE, {"Definition": {"A": SECRET}, "DefinitionString": {"B": SECRET}}))
    assert apply_mask({"Definition": {"A": 1, "B": 2}}, baseline.mask) == {
        "Definition": {"A": "***", "B": "***"}
    }


DOCUMENT = '{"A": "${a}"}'
SOURCE = "DefinitionSubstitutions"


@table(
    "document, substitutions, fields, value",
    {
        "plain": (DOCUMENT, {"a": "b"}, {}, '{"A": "b"}'),
        "quote beside a secret": (DOCUMENT, {"a": '"', "b": SECRET}, {}, {"A": '"'}),
        "JSON only afterwards": (
            '{"A": "${a}", "B": ${b}}',
            {"a": "***", "b": 1},
            {},
            {"A": UNKNOWN, "B": 1},
        ),
        "all masked": (DOCUMENT, "***", {}, {"A": UNKNOWN}),
        "all NoEcho": (DOCUMENT, {"a": "b"}, {"no_echo_leaves": ((SOURCE,),)}, {"A": UNKNOWN}),
        "one NoEcho": (DOCUMENT, {"a": "b"}, {"no_echo_leaves": ((SOURCE, "a"),)}, {"A": UNKNOWN}),
        "masked key": ('{"${a}": 1}', {"a": "***"}, {}, UNKNOWN),
        "observed text like a variable": (
            DOCUMENT,
            {"a": "***"},
            {"observed": {"DefinitionString": DOCUMENT}},
            {"A": "${a}"},
        ),
        "secret in nested JSON": ({"A": '{"B": "${a}"}'}, {"a": SECRET}, {}, {"A": {"B": "blue"}}),
    },
)
def test_substitution(document: Any, substitutions: Any, fields: dict[str, Any], value: Any) -> None:
    record = make_record(MACHINE, {"DefinitionString": document, SOURCE: substitutions}, **fields)
    assert resolve(record).values["DefinitionString"] == value


@table("extra", {"no substitutions": {}, "all known": {SOURCE: {"a": "b"}}})
def test_no_variable_is_missing(extra: Properties) -> None:
    record = make_record(MACHINE, {"DefinitionString": DOCUMENT, **extra})
    assert substitute_documents(record, record.properties).missing_variables == {}
