"""What each field of a finding shows."""

from dataclasses import replace
from typing import Any

from driftwarden.core.difference import Difference
from driftwarden.core.findings import Kind, Suppression, SuppressionKind
from driftwarden.core.model import ABSENT, UNKNOWN, Properties, ResourceState, SecretText
from driftwarden.core.severity import LEAKED_KEY_RULE, Severity, SeverityLevel
from driftwarden.secrets.by_path.mask import FULL_MASK, SecretMask
from driftwarden.secrets.output.findings import (
    build_finding,
    exposes_credential,
    mask_value,
    strip_fingerprints,
)
from driftwarden.secrets.output.resolved_baseline import ResolvedBaseline
from driftwarden.secrets.resolve.baseline import resolve_baseline
from tests.support.scanners import make_record
from tests.support.secrets.builders import FakeResolver, build_state
from tests.support.tables import table

REF = "{{resolve:secretsmanager:pw}}"
SECRET = "canary-current-7d1"
NEW_SECRET = "Vb27kQe90sLm4431"
EDIT = Difference(path=("A",), expected="a", live="b")
SEVERITY = Severity(level=SeverityLevel.HIGH, reason=SECRET, rule="")
RULE = Suppression(kind=SuppressionKind.RULE, reason=SECRET)
CHILD = Difference(path=("AccessKeys",), live="created-today", kind=Kind.ADDITION)
ADDED_TAG = Difference(path=("Tags", "a"), live={"Key": "a", "Value": "b"})
PRINTED: Any = ("***~2",)


def resolve(**properties: Any) -> tuple[ResolvedBaseline, ResourceState]:
    record = make_record("IAM::Role", {"Description": REF, **properties})
    return resolve_baseline(record, build_state(record), FakeResolver({REF: SECRET})), record


@table(
    "difference, name, shown",
    {
        "child of a collection with a secret name": (CHILD, "live", "created-today"),
        "tag": (ADDED_TAG, "live", "b"),
        "secret of another stack": (replace(EDIT, hides_values=True), "live", "***"),
        "absent secret of another stack": (replace(ADDED_TAG, hides_values=True), "expected", ABSENT),
        "numbered path": (replace(EDIT, printed_path=PRINTED), "path", PRINTED),
        "severity": (replace(EDIT, severity=SEVERITY), "severity", replace(SEVERITY, reason="***")),
        "suppression": (replace(EDIT, suppression=RULE), "suppression", replace(RULE, reason="***")),
        "edit": (EDIT, "revertible", True),
        "not revertible": (replace(EDIT, revertible=False), "revertible", False),
        "quarantine": (replace(EDIT, severity=replace(SEVERITY, rule=LEAKED_KEY_RULE)), "revertible", False),
        "unknown live value": (replace(EDIT, live=[UNKNOWN]), "live", ["***"]),
        "secret at another path": (replace(EDIT, expected=[SecretText(SECRET)]), "expected", [REF]),
    },
)
def test_field_of_a_finding(difference: Difference, name: str, shown: Any) -> None:
    assert getattr(build_finding(difference, *resolve()), name) == shown


@table(
    "properties, difference, key",
    {
        "plain": ({}, ADDED_TAG, "a"),
        "secret key": ({"Tags": [{"Key": REF, "Value": "b"}]}, ADDED_TAG, "***"),
        "secret element": ({"Tags": ["***"]}, ADDED_TAG, "***"),
        "secret list": ({"Tags": "***"}, ADDED_TAG, "***"),
        "removed secret": (
            {"ManagedPolicyArns": [REF]},
            Difference(path=("ManagedPolicyArns", SECRET), expected=SecretText(SECRET)),
            REF,
        ),
    },
)
def test_key_shows_no_more_than_its_element(properties: Properties, difference: Difference, key: str) -> None:
    assert build_finding(difference, *resolve(**properties)).path[-1] == key


def test_masked_rule_without_a_key_gets_the_mask_as_its_key() -> None:
    record = make_record("EC2::SecurityGroup")
    rule = Difference(
        path=("SecurityGroupIngress", "tcp:22"),
        live={"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22, "CidrIp": "10.0.0.0/8"},
    )
    assert build_finding(rule, ResolvedBaseline(values={}, mask=FULL_MASK), record).path[-1] == "***"


@table(
    "baseline, value, shown",
    {
        "no secrets": (ResolvedBaseline(values={"A": 1}), 1, 1),
        "absent from an unknown map": (
            ResolvedBaseline(values={}, display_values={"A": 1}, mask=FULL_MASK),
            ABSENT,
            ABSENT,
        ),
        "unknown": (ResolvedBaseline(values={}, mask=SecretMask(fields={"B": FULL_MASK})), UNKNOWN, "***"),
    },
)
def test_expected_value(baseline: ResolvedBaseline, value: Any, shown: Any) -> None:
    assert mask_value(("A",), value, baseline, make_record("Test::Thing"), is_expected=True) == shown


PASSWORD = Difference(path=("Password",), live=NEW_SECRET)


@table(
    "difference, is_exposed",
    {
        "new password": (PASSWORD, True),
        "expected password": (replace(PASSWORD, expected=NEW_SECRET), False),
        "expected in its parent": (
            replace(PASSWORD, parent=Difference(path=(), expected={"Old": NEW_SECRET})),
            False,
        ),
        "child": (CHILD, False),
        "known secret behind a hash": (replace(EDIT, unhashed=replace(EDIT, live=SECRET)), True),
        "value at a NoEcho path": (
            replace(EDIT, unhashed=replace(EDIT, expected=UNKNOWN, live=SECRET)),
            False,
        ),
    },
)
def test_exposed_credential(difference: Difference, is_exposed: bool) -> None:
    assert exposes_credential(difference, *resolve()) is is_exposed


def test_fingerprints_are_stripped() -> None:
    assert strip_fingerprints(["*** (#1f3a)", 1]) == ["***", 1]


def test_plain_element_beside_a_secret_one_is_shown() -> None:
    baseline, record = resolve(ManagedPolicyArns=[REF, "plain"])
    assert mask_value(("ManagedPolicyArns", "plain"), "plain", baseline, record) == "plain"
