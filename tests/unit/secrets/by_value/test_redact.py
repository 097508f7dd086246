"""Redaction of known secrets by value."""

import base64
import html
import json
import threading
from collections.abc import Callable
from typing import Any
from unittest.mock import Mock, patch
from urllib.parse import quote, quote_plus

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from driftwarden.core.difference import Difference
from driftwarden.core.findings import (
    DriftPolicy,
    Gap,
    GapCause,
    RedactedResource,
    ResourceResult,
    StackReport,
    Suppression,
    SuppressionKind,
)
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.model import ABSENT, Outcome, SecretText
from driftwarden.core.severity import Severity, SeverityLevel, Wording
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.secrets.by_value.redact import Redactor
from driftwarden.secrets.output.findings import build_finding
from driftwarden.secrets.output.resolved_baseline import ResolvedBaseline
from driftwarden.secrets.text.entropy import is_distinctive
from tests.support.scanners import make_record
from tests.support.tables import table

CANARY = 'can/ary "q" +7é'


def build_redactor(*secrets: str) -> Redactor:
    redactor = Redactor()
    for secret in secrets:
        redactor.add(secret)
    return redactor


def encode_at_offset(shift: int, secret: str) -> str:
    return base64.b64encode(b"x" * shift + secret.encode() + b"tail").decode()


@pytest.mark.parametrize(
    "encoded",
    [
        CANARY,
        CANARY.lower(),
        CANARY.upper(),
        json.dumps(CANARY),
        json.dumps(CANARY, ensure_ascii=False),
        json.dumps(json.dumps({"pw": CANARY})),
        json.dumps(CANARY).replace("/", "\\/"),
        quote(CANARY),
        quote(CANARY, safe=""),
        quote_plus(CANARY),
        "can%2fary%20%22q%22%20%2b7%c3%a9",
        html.escape(CANARY),
        escape_controls(CANARY),
        repr([CANARY]),
        base64.b64encode(CANARY.encode()).decode(),
        base64.urlsafe_b64encode(CANARY.encode()).decode(),
        encode_at_offset(0, CANARY),
        encode_at_offset(1, CANARY),
        encode_at_offset(2, CANARY),
        base64.b64encode(json.dumps({"pw": CANARY}).encode()).decode(),
        f"An error occurred: queue {CANARY} does not exist",
    ],
)
def test_secret_is_masked_in_every_encoding(encoded: str, leaks: Callable[[str, str], bool]) -> None:
    assert leaks(encoded, CANARY), "the leak check must detect this encoding"
    redacted = build_redactor(CANARY).redact_text(f"before {encoded} after")
    assert not leaks(redacted, CANARY)
    assert redacted.startswith("before ")
    assert redacted.endswith(" after")
    assert "***" in redacted


def test_text_without_secrets_is_unchanged() -> None:
    text = "nothing to hide"
    assert build_redactor(CANARY).redact_text(text) is text
    assert Redactor().redact_text(text) is text


def test_secrets_that_overlap_are_masked_as_one() -> None:
    assert build_redactor("a1b2c3d4e5f6", "e5f6g7h8i9j0").redact_text("x a1b2c3d4e5f6g7h8i9j0 y") == "x *** y"
    assert build_redactor("a1b2c3d4a1b2c3d4").redact_text("a1b2c3d4" * 3) == "***"


def test_lines_of_multiline_secret_are_redacted() -> None:
    key = "-----BEGIN-----\nMIIEvQIBADANBgkqhkiG9w0BAQEFAASC\nshort\n-----END-----"
    assert build_redactor(key).redact_text("  | MIIEvQIBADANBgkqhkiG9w0BAQEFAASC |") == "  | *** |"


def test_fields_of_json_secret_are_redacted() -> None:
    redactor = build_redactor('{"username": "service", "password": "canary-pw-5e", "port": 1}')
    assert redactor.redact_text("service canary-pw-5e") == "service ***"


@pytest.mark.parametrize("text", ['{"a', "{}", '{"password": 1}', "{not json"])
def test_secrets_that_only_resemble_json_are_plain_text(text: str) -> None:
    assert text not in build_redactor(f"{text}-x9k2m4q").redact_text(f"{text}-x9k2m4q")


def test_recorded_references_stay_readable() -> None:
    reference = "{{resolve:secretsmanager:prod/db-9f3a:SecretString:password}}"
    redactor = build_redactor("prod/db-9f3a")
    redactor.add_references([reference])
    assert redactor.redact_text(f"prod/db-9f3a at {reference}") == f"*** at {reference}"
    assert redactor.redact_text("{{resolve:secretsmanager:prod/db-9f3a}}") == "{{resolve:secretsmanager:***}}"


def test_json_value_is_redacted_without_mutation() -> None:
    value = {"canary-one-7f1": ["canary-one-7f1", {"a": "x canary-one-7f1"}, 1, None, True], "b": 2.5}
    before = json.dumps(value)
    assert build_redactor("canary-one-7f1").redact(value) == {
        "***": ["***", {"a": "x ***"}, 1, None, True],
        "b": 2.5,
    }
    assert json.dumps(value) == before


def test_colliding_redacted_keys_are_numbered() -> None:
    assert build_redactor("canary-one-7f1", "canary-one-7f2").redact(
        {"canary-one-7f1": 1, "canary-one-7f2": 2}
    ) == {
        "***": 1,
        "*** (2)": 2,
    }


def test_a_number_equal_to_a_secret_is_masked() -> None:
    assert build_redactor("9082734615").redact([9082734615, 19082734615, "x9082734615", "19082734615"]) == [
        "***",
        19082734615,
        "x***",
        "19082734615",
    ]


def test_markers_are_kept_and_secret_text_is_masked() -> None:
    assert Redactor().redact(ABSENT) is ABSENT
    assert Redactor().redact(SecretText("never-added")) == "***"


def test_report_is_redacted_except_logical_ids() -> None:
    secret = "canary-one-7f1"
    redactor = build_redactor(secret)
    difference = Difference(
        path=("Tags", secret),
        expected=secret,
        live={"k": secret},
        suppression=Suppression(kind=SuppressionKind.RULE, reason=f"because {secret}"),
    )
    finding = build_finding(
        difference, ResolvedBaseline(values={}, redactor=redactor), make_record("Test::Thing")
    )
    gap = Gap(path=("Tags", secret), cause=GapCause.MASKED)
    resource = ResourceResult(
        logical_id=secret,
        resource_type="AWS::SQS::Queue",
        outcome=Outcome.CLEAN,
        reason=f"r {secret}",
        gaps=(gap,),
    )
    report = redactor.redact_report(
        StackReport(
            ref=StackRef("Shop", "eu-west-1", SourceKind.CDKD),
            findings=(finding,),
            resources=(RedactedResource(resource),),
            warnings=(f"w {secret}",),
            policy=DriftPolicy(strict=False),
        )
    )
    assert report.resources[0].logical_id == secret
    assert repr(report).count(secret) == 1


def test_clear_discards_secrets() -> None:
    redactor = build_redactor("canary-one-7f1")
    redactor.add_references(["{{resolve:ssm:/a}}"])
    before = redactor.fingerprint("x")
    redactor.clear()
    assert redactor.redact_text("canary-one-7f1") == "canary-one-7f1"
    assert len({before, *(Redactor().fingerprint("x") for _ in range(8)), redactor.fingerprint("x")}) > 1


def test_fingerprints_are_equal_for_equal_values_within_one_scan_only() -> None:
    redactor = Redactor()
    assert redactor.fingerprint("x") == redactor.fingerprint("x")
    assert redactor.fingerprint({"a": 1, "b": 2}) == redactor.fingerprint({"b": 2, "a": 1})
    assert len({Redactor().fingerprint("x") for _ in range(20)}) > 1
    assert len({redactor.fingerprint(str(number)) for number in range(20)}) > 1


def test_safe_text_is_redacted_before_it_is_escaped() -> None:
    secret = "pw\x1b[31m\n2"
    assert build_redactor(secret).sanitize_text(f"a{secret}\x07b") == "a***\\u0007b"
    assert build_redactor(secret).sanitize_text(escape_controls(secret)) == "***"


def test_redactor_is_thread_safe() -> None:
    redactor = Redactor()
    names = [f"canary-{number:03}-mark" for number in range(60)]
    failures: list[str] = []

    def work(batch: list[str]) -> None:
        for name in batch:
            redactor.add(name)
            if name in redactor.redact_text(f"see {name}"):
                failures.append(name)

    threads = [threading.Thread(target=work, args=(names[start::4],)) for start in range(4)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert failures == []
    assert not any(name in redactor.redact_text(" ".join(names)) for name in names)


SECRETS = st.text(min_size=8, max_size=14).filter(lambda text: is_distinctive(text.strip("*")))


@given(secret=SECRETS, before=st.text(max_size=8), after=st.text(max_size=8))
@example(secret="s1t2s1t2s1t2", before="s1t2", after="s1t2")
def test_secret_is_redacted_in_any_surrounding_text(secret: str, before: str, after: str) -> None:
    redactor = build_redactor(secret)
    for encode in ENCODERS:
        text = before + encode(secret) + after
        assert encode(secret) not in redactor.redact_text(text)
        assert secret not in redactor.redact_text(text)


ENCODERS: tuple[Callable[[str], str], ...] = (
    str,
    lambda secret: json.dumps(secret)[1:-1],
    lambda secret: json.dumps(json.dumps(secret))[1:-1],
    lambda secret: quote(secret, safe="", errors="surrogatepass"),
    lambda secret: quote_plus(secret, errors="surrogatepass"),
    lambda secret: base64.b64encode(secret.encode("utf-8", "surrogatepass")).decode(),
    html.escape,
    escape_controls,
)


@given(secret=SECRETS, document=st.recursive(
    st.none() | st.booleans() | st.integers() | st.text(max_size=6),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(st.text(max_size=4), inner, max_size=3),
    max_leaves=6,
))  # fmt: skip
def test_redaction_is_idempotent(secret: str, document: Any) -> None:
    redactor = build_redactor(secret)
    once = redactor.redact({"x": document, "y": f"_{secret}_"})
    assert redactor.redact(once) == once


@table(
    "value, alone, in_text",
    {
        "flag": ("true", "true", "is true"),
        "one word": ("sunflower", "***", "is sunflower"),
        "two words": ("blue-harbor", "***", "is ***"),
    },
)
def test_no_echo_value(value: str, alone: str, in_text: str) -> None:
    redactor = Redactor()
    redactor.add_no_echo(value)
    assert redactor.redact([value, f"is {value}"]) == [alone, in_text]


@table(
    "values, searches",
    {
        "repeated text": (["orders", "orders"], 1),
        "short text": (["abc"], 0),
        "number": ([12345], 1),
        "null": ([None], 0),
    },
)
def test_text_is_hashed_only_if_it_may_have_a_new_secret(values: list[Any], searches: int) -> None:
    hashes = Mock(find_new=Mock(return_value=[]))
    redactor = Redactor()
    redactor.add_hashes(hashes)
    redactor.redact(values)
    assert hashes.find_new.call_count == searches


def test_secret_is_split_only_once() -> None:
    with patch("driftwarden.secrets.by_value.redact.split_secret", return_value=set()) as split:
        build_redactor(CANARY, CANARY)
    split.assert_called_once()


def test_secret_after_a_reference_is_masked() -> None:
    reference = "{{resolve:ssm:a}}"
    redactor = build_redactor(CANARY)
    redactor.add_references([reference])
    assert redactor.redact_text(f"{reference} {CANARY}") == f"{reference} ***"


def test_base64_without_a_secret_is_shown() -> None:
    text = base64.encodebytes(b"echo this script has nothing to hide").decode()
    assert build_redactor(CANARY).redact_text(text) == text


def test_reason_without_a_secret_is_not_copied() -> None:
    severity = Severity(level=SeverityLevel.LOW, reason="plain", rule="")
    assert build_redactor(CANARY).redact_reason(severity) is severity


def test_secret_is_masked_in_each_part_of_a_wording() -> None:
    wording = Wording(title=CANARY, consequence=CANARY, published=CANARY)
    severity = Severity(level=SeverityLevel.LOW, reason="", rule="").reword(wording).add_note(CANARY)
    redacted = build_redactor(CANARY).redact_severity(severity)
    assert CANARY not in repr(redacted)
    assert redacted.wording == Wording(title="***", consequence="***", notes="***")


@table(
    "physical_id, url, is_linked",
    {
        "no secret": ("a", "https://console/a", True),
        "in the id": (CANARY, "https://console/a", False),
        "in the link": ("a", f"https://console/{CANARY}", False),
    },
)
def test_console_link(physical_id: str, url: str, is_linked: bool) -> None:
    resource = ResourceResult(
        logical_id="A",
        resource_type="AWS::SQS::Queue",
        outcome=Outcome.DRIFTED,
        physical_id=physical_id,
        console_url=url,
    )
    assert bool(build_redactor(CANARY).redact_resource(resource).console_url) is is_linked
