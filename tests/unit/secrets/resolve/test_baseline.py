"""Resolving dynamic references and masks in a baseline."""

from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.core.model import UNKNOWN, NotComparedCause, SecretText, StackState
from driftwarden.secrets.output.resolved_baseline import ResolvedBaseline
from driftwarden.secrets.resolve.baseline import resolve_baseline
from driftwarden.secrets.resolve.fetch import ResolvedReference, UnresolvedReference
from driftwarden.secrets.resolve.resolvers import OfflineResolver
from tests.support.scanners import make_record

PW = "{{resolve:secretsmanager:pw}}"
USER = "{{resolve:secretsmanager:user}}"
UNSUPPORTED = UnresolvedReference(
    cause=NotComparedCause.UNRESOLVED_TOKEN, reason="only CloudFormation resolves it"
)
REFUSED = UnresolvedReference(
    cause=NotComparedCause.REFUSED, reason="{{resolve:secretsmanager:pw}} may not be read"
)

Resolve = Callable[..., ResolvedBaseline]


def test_a_reference_becomes_its_secret(resolve_with: Resolve) -> None:
    baseline = resolve_with(make_record("Test::Thing", {"Password": PW, "Port": 5432}), pw="canary-value")
    assert baseline.values == {"Password": "canary-value", "Port": 5432}
    assert isinstance(baseline.values["Password"], SecretText)
    assert (baseline.cause, baseline.reason, baseline.masked) == (None, "", ())


def test_several_references_in_one_text_are_replaced_in_place(resolve_with: Resolve) -> None:
    record = make_record("Test::Thing", {"Url": f"db://{USER}:{PW}@host/{USER}"})
    baseline = resolve_with(record, pw=r"a\1\g<0>b", user="ann")
    assert baseline.values["Url"] == r"db://ann:a\1\g<0>b@host/ann"
    assert isinstance(baseline.values["Url"], SecretText)


def test_string_parameter_is_not_secret(resolve_with: Resolve) -> None:
    baseline = resolve_with(
        make_record("Test::Thing", {"Image": PW}), pw=ResolvedReference(text="ami-1", secret=False)
    )
    assert baseline.values["Image"] == "ami-1"
    assert not isinstance(baseline.values["Image"], SecretText)
    assert baseline.display_values["Image"] == "ami-1"


def test_one_secret_makes_the_whole_text_secret(resolve_with: Resolve) -> None:
    baseline = resolve_with(
        make_record("Test::Thing", {"Url": f"{USER}:{PW}"}),
        user=ResolvedReference(text="ann", secret=False),
        pw="canary",
    )
    assert isinstance(baseline.values["Url"], SecretText)


@pytest.mark.parametrize("resolution", [UNSUPPORTED, REFUSED])
def test_unresolved_reference_becomes_unknown(resolve_with: Resolve, resolution: UnresolvedReference) -> None:
    record = make_record(
        "Test::Thing", {"Password": PW, "Url": f"db://{USER}:{PW}@host", "Size": 3, "User": USER}
    )
    baseline = resolve_with(record, pw=resolution, user="canary-user")
    assert baseline.values == {"Password": UNKNOWN, "Url": UNKNOWN, "Size": 3, "User": "canary-user"}
    assert (baseline.cause, baseline.reason) == (resolution.cause, resolution.reason)


def test_refusal_takes_precedence_over_unsupported_reference(resolve_with: Resolve) -> None:
    baseline = resolve_with(make_record("Test::Thing", {"A": USER, "B": PW}), user=UNSUPPORTED, pw=REFUSED)
    assert baseline.cause is NotComparedCause.REFUSED
    assert UNSUPPORTED.reason in baseline.reason
    assert REFUSED.reason in baseline.reason


def test_reference_outside_baseline_sets_no_cause(resolve_with: Resolve) -> None:
    record = make_record("Test::Thing", {"MasterUserPassword": PW, "Size": 1}, {"Size": 1})
    baseline = resolve_with(record, pw=REFUSED)
    assert baseline.values == {"Size": 1}
    assert baseline.cause is None


def test_a_map_key_is_resolved_too(resolve_with: Resolve) -> None:
    baseline = resolve_with(make_record("Test::Thing", {"Labels": {PW: "v", "other": "w"}}), pw="canary-key")
    assert baseline.values == {"Labels": {"canary-key": "v", "other": "w"}}


def test_map_with_unresolved_key_becomes_unknown(resolve_with: Resolve) -> None:
    baseline = resolve_with(
        make_record("Test::Thing", {"Labels": {PW: "v", "other": "w"}, "Size": 1}), pw=REFUSED
    )
    assert baseline.values == {"Labels": UNKNOWN, "Size": 1}


def test_recorded_mask_is_unknown(resolve_with: Resolve) -> None:
    baseline = resolve_with(make_record("Test::Thing", {"Value": "***", "List": ["a", "***"]}))
    assert baseline.values == {"Value": UNKNOWN, "List": ["a", UNKNOWN]}
    assert (baseline.cause, baseline.masked) == (None, (("Value",), ("List", 1)))


def test_no_echo_paths_become_unknown_and_are_listed(resolve_with: Resolve) -> None:
    leaves = (("Value",), ("List", 1, "Pw"), ("Gone", "From", "Record"))
    record = make_record(
        "Test::Thing", {"Value": "***", "List": [{}, {"Pw": "***", "Name": "x"}]}, no_echo_leaves=leaves
    )
    baseline = resolve_with(record)
    assert baseline.values == {"Value": UNKNOWN, "List": [{}, {"Pw": UNKNOWN, "Name": "x"}]}
    assert baseline.masked == (("Value",), ("List", 1, "Pw"))
    assert baseline.cause is None


def test_uncaptured_no_echo_path_is_listed(resolve_with: Resolve) -> None:
    record = make_record("Test::Thing", {"Pw": "***", "Size": 1}, {"Size": 1}, no_echo_leaves=(("Pw",),))
    baseline = resolve_with(record)
    assert baseline.values == {"Size": 1}
    assert baseline.masked == (("Pw",),)


def test_plaintext_at_no_echo_path_becomes_unknown(resolve_with: Resolve) -> None:
    record = make_record("Test::Thing", {"Pw": "***"}, {"Pw": "canary-plain"}, no_echo_leaves=(("Pw",),))
    baseline = resolve_with(record)
    assert baseline.values == {"Pw": UNKNOWN}
    assert baseline.display_values == {"Pw": "***"}


def test_baseline_without_secrets_is_not_copied(resolve_with: Resolve) -> None:
    record = make_record("Test::Thing", {"A": 1}, {"A": 2, "B": [{"C": "**"}]})
    assert resolve_with(record).values is record.cdkd_capture


def test_record_is_not_mutated(resolve_with: Resolve) -> None:
    properties: dict[str, Any] = {"A": [{"B": PW}], PW: {"C": "***"}}
    resolve_with(make_record("Test::Thing", properties), pw="canary")
    assert properties == {"A": [{"B": PW}], PW: {"C": "***"}}


def test_offline_resolver_reports_unresolved_tokens(make_state: Callable[..., StackState]) -> None:
    record = make_record("Test::Thing", {"Password": PW, "Size": 1})
    baseline = resolve_baseline(record, make_state(record), OfflineResolver())
    assert baseline.values == {"Password": UNKNOWN, "Size": 1}
    assert baseline.cause is NotComparedCause.UNRESOLVED_TOKEN
    assert PW in baseline.reason


def test_repr_contains_no_secret(resolve_with: Resolve) -> None:
    baseline = resolve_with(make_record("Test::Thing", {"Password": PW, "Url": f"x{PW}"}), pw="canary-value")
    assert "canary-value" not in repr(baseline)
    assert "canary-value" not in f"{baseline.values} {baseline.values['Url']} {baseline.values['Url']!r}"
