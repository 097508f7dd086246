"""The encoded forms in which secrets are searched, and the limits of that search."""

import base64

from driftwarden.secrets.by_value.encodings import generate_variants
from driftwarden.secrets.by_value.escapes import iter_unescaped
from driftwarden.secrets.text.embedded import MAX_DOCUMENT_LENGTH, iter_base64_texts
from tests.support.tables import table

ENCODED = base64.b64encode(b"password=hunter2xy").decode()


@table(
    "text, count",
    {
        "shortest run": (ENCODED, 1),
        "too many runs": (f"{ENCODED} " * 70, 64),
        "too long": (ENCODED + " " * MAX_DOCUMENT_LENGTH, 0),
        "lower-case name": ("dzdz" * 6, 0),
        "upper-case name": ("QUFB" * 6, 0),
        "binary": (base64.b64encode(b"\x01password=hunter2xy").decode(), 0),
    },
)
def test_base64_runs(text: str, count: int) -> None:
    assert len(list(iter_base64_texts(text))) == count


@table(
    "secret, text, is_variant",
    {
        "too short": ("abc", "abc", False),
        "long line": ("Vb27kQe90sLm4431\nshort", "Vb27kQe90sLm4431", True),
        "short line": ("Vb27kQe90sLm4431\nshort", "short", False),
        "escaped slash": ("ab/cd", r"ab\/cd", True),
    },
)
def test_variants(secret: str, text: str, is_variant: bool) -> None:
    assert (text in generate_variants(secret)) is is_variant


@table(
    "text, layers",
    {
        "backslash": (r"\x41", ["A"]),
        "no escape": ("a & b", []),
        "four layers": ("%25252541", ["%252541", "%2541", "%41"]),
    },
)
def test_unescaping(text: str, layers: list[str]) -> None:
    assert [decoded for decoded, _ in iter_unescaped(text)] == layers
