"""Decide which secrets are distinctive enough to redact by value.

Every secret is masked at its own property path. It is also redacted elsewhere (other properties, names,
errors, logs) if it has at least 8 characters and 25 bits of estimated entropy. This excludes values such as
`admin`, `postgres` and `Password1!`. ARNs, account ids, regions, IP addresses and user names are excluded
too.

There are two trade-offs. A guessable secret that is copied to an unrelated property is shown there. A
distinctive non-secret, such as a long host name stored in Secrets Manager, is redacted everywhere, and values
that contain it cannot be accepted.

A NoEcho value is the value of a CloudFormation parameter that the template marks as secret.
"""

import re
from typing import Final

MIN_SECRET_LENGTH: Final = 8
"""Minimum number of characters for redaction by value."""

MIN_NO_ECHO_LENGTH: Final = 4
"""Minimum number of characters for masking a whole value that equals a NoEcho value."""

_MIN_ENTROPY_BITS: Final = 25.0
_SAMPLE_LENGTH: Final = 128
"""Number of leading characters used to estimate entropy."""

_LETTER_BITS: Final = 4.7
_DIGIT_BITS: Final = 2.5
_SEPARATOR_BITS: Final = 2.0
_SYMBOL_BITS: Final = 5.0
_WORD_BITS: Final = 11.0
_MAX_WORD_LENGTH: Final = 12
_MIN_WORD_LENGTH: Final = 3
_RUN: Final = re.compile(r"[A-Z]?[a-z]+|[A-Z]+|[0-9]+|[^A-Za-z0-9]")
"""A word, a number or one symbol. `Winter2025!` has `Winter`, `2025` and `!`."""
_MIN_DISTINCT_CHARS: Final = 4
_IDENTIFIER: Final = re.compile(
    r"arn:aws[a-z-]*:[a-z0-9-]+:\S+"  # arn:aws:s3:::bucket
    r"|[0-9]{12}"  # 111122223333
    r"|[a-z]{2}(?:-[a-z]+){1,3}-[0-9][a-z]?"  # eu-west-1 or eu-west-1a
    r"|[0-9]{1,3}(?:\.[0-9]{1,3}){3}(?:/[0-9]{1,2})?"  # 10.0.0.1 or 10.0.0.0/8
)

_TOKEN: Final = re.compile(r"""[^\s\-_./:,;=+&?@'"(){}\[\]]{8,}""")
"""Eight or more characters without a separator, such as `x7Kq9mP2` in `key=x7Kq9mP2;`."""
_NOT_WORDS: Final = re.compile(
    r"""(?=.*\D).*[^A-Za-z]       # letters with a digit or a symbol
    | \d{13} | .{32}              # too long for a number, or for words
    | .*([A-Z][a-z]?){3}[a-z][A-Z]  # random case
    | .*(?i:[^aeiouy\d]{5})       # five consonants""",
    re.VERBOSE,
)
"""A `_TOKEN` that does not read as words or a number, such as `x7Kq9mP2` or `qzxvbnta`."""
_FOUR_WORDS: Final = r"\b[^\W_]{4,7}([- ][^\W_]{4,7}){3}"
"""A passphrase: `correct-horse-battery-staple`."""
_LICENCE_KEY: Final = r"(\b(?=\w*\d)(?=\w*[A-Za-z])\w{4,7}\b\W?){3}"
"""Three groups that each have letters and digits: `A1B2-C3D4-E5F6`."""
_GROUPS: Final = re.compile(f"{_FOUR_WORDS}|{_LICENCE_KEY}")
_SHORT_TOKENS: Final = re.compile(r"(\b(?=\w*[a-z])(?=\w*[A-Z])(?=\w*\d)\w{3,7}\b\W?){2}")
"""Matches a password whose symbols split it into parts that are too short for `_TOKEN`, such as `xK9#mP2`."""

_USER_NAME: Final = re.compile(r"(?:user|username|userid|login|loginname|usr|uid|email|emailaddress)s?")
_HOST_NAME: Final = re.compile(r"(?:host|hostname|endpoint|server|address|domain)s?")
_HOST: Final = re.compile(r"(?:[a-z0-9-]+\.)+[a-z]{2,24}(?::[0-9]{1,5})?", re.IGNORECASE)
"""`db.example.com` or `db.example.com:5432`."""
_WORDS: Final = re.compile(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+")
"""One word of a name. `DBUserName` has `DB`, `User` and `Name`."""


def is_distinctive(text: str, *, is_no_echo: bool = False) -> bool:
    """Return whether a secret should be redacted everywhere, not only at its own path.

    People choose NoEcho values, so those qualify unless they are a single word.
    """
    min_bits = _MIN_ENTROPY_BITS
    if is_no_echo:
        min_bits = _WORD_BITS + _SEPARATOR_BITS
    return (
        len(text) >= MIN_SECRET_LENGTH
        and estimate_entropy(text) >= min_bits
        and len(set(text[:_SAMPLE_LENGTH])) >= _MIN_DISTINCT_CHARS
        and not _IDENTIFIER.fullmatch(text)
    )


def is_opaque(text: str) -> bool:
    """Return whether a text has a part that is no word or number, and so could be a credential."""
    has_short_parts = _GROUPS.search(text) or _SHORT_TOKENS.search(text)
    return bool(has_short_parts) or any(map(_NOT_WORDS.match, _TOKEN.findall(text)))


def is_maskable(text: str) -> bool:
    """Return whether a NoEcho value that is not distinctive is masked where it is a whole value."""
    is_plain = text.lower() in ("true", "false") or _IDENTIFIER.fullmatch(text)
    return len(text) >= MIN_NO_ECHO_LENGTH and not is_plain


def estimate_entropy(text: str) -> float:
    """Estimate a string's entropy in bits.

    A word of 3 to 12 letters counts 11 bits and any other letter 4.7. A digit counts only 2.5, because years
    and sequences are common. A separator counts 2 and any other character 5.
    """
    return sum(map(_estimate_run_entropy, _RUN.findall(text[:_SAMPLE_LENGTH])))


def is_username_or_host(name: str, value: str) -> bool:
    """Return whether a JSON key or parameter name identifies its value as a user name or host name."""
    words = _WORDS.findall(name)
    last_two_words = "".join(words[-2:]).lower()
    last_word = "".join(words[-1:]).lower()
    if _USER_NAME.fullmatch(last_two_words) or _USER_NAME.fullmatch(last_word):
        return True
    return bool(_HOST_NAME.fullmatch(last_word) and _HOST.fullmatch(value))


def _estimate_run_entropy(run: str) -> float:
    size = len(run)
    if run[0].isdigit():
        return _DIGIT_BITS * size
    if not (run.isascii() and run.isalpha()):
        if run in "-_./: @":
            return _SEPARATOR_BITS
        return _SYMBOL_BITS
    if size < _MIN_WORD_LENGTH:
        return _LETTER_BITS * size
    return _WORD_BITS + _LETTER_BITS * max(0, size - _MAX_WORD_LENGTH)
