"""Locate credentials in webhook URLs, connection strings, XML, YAML and AWS error messages.

Each pattern has a `value` group. If it also has a `name` group, the name must indicate a credential. All
repetitions are bounded or possessive, so that matching takes linear time.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from typing import Final

from driftwarden.secrets.matcher import Span
from driftwarden.secrets.names import is_assigned_secret

_NAME: Final = r"(?P<name>[A-Za-z_][\w.\-]{0,79}+)"
_QUOTE: Final = r"""\\{0,7}["']"""
_QUOTED_VALUE: Final = r"""\\{0,7}(?P<quote>["'])(?P<value>(?>(?:(?!\\{0,7}(?P=quote)).){1,4096}))"""
_XML_CONTENT: Final = (
    r"\s*+(?P<cdata><!\[CDATA\[)?(?P<value>(?(cdata)(?s:(?!\]\]>|<!\[CDATA).)+|[^<]++(?=</)))"
)
_TOKEN: Final = r"(?P<value>(?=[A-Za-z_\-]{0,256}+[0-9])[\w%=+\-]{20,512}+)"  # noqa: S105 - a pattern

# Services that authenticate a webhook by its path alone.
_WEBHOOK_PREFIX: Final = (
    r"hooks\.slack(?:-gov)?\.com/\w{1,16}|discord(?:app)?\.com/api(?:/v\d{1,2})?/webhooks"
    r"|office(?:365)?\.com/webhook(?:b2)?|hooks\.zapier\.com/hooks|maker\.ifttt\.com/trigger"
    r"|pagerduty\.com/(?:integration|x-ere)|victorops\.com/integrations|sumologic\.com/receiver"
    r"|api\.telegram\.org|hc-ping\.com|hook\.\w{2,8}\.make\.com"
)

# Grouped by a substring that every match contains. Most text has none of them.
_TEXT_PATTERNS: Final = {
    "://": (
        rf"(?i:{_WEBHOOK_PREFIX})/(?P<value>[\w@:%=/\-]{{16,1024}})",
        rf"(?i:[/_](?:web)?hooks?(?:\.[\w.:\-]{{1,253}}+)?)/(?:[\w\-]{{1,19}}/){{0,3}}{_TOKEN}",
        rf"[?&](?:key|code|subscription-key)={_TOKEN}",
        rf"://{_TOKEN}:?@",
    ),
    "@": (
        # Oracle, and the Go MySQL driver.
        r"(?i:jdbc:oracle:\w{1,8}:|sqlplus (?:-\w )?)[\w$#]{1,128}/(?P<value>\S{1,256})@",
        r"(?<![^\s=\"'])\w{1,128}+/(?P<value>[^\s/]{1,256})@(?://|\(|[\w.\-]{1,255}:\d{4,5}[/:])",
        r"(?<![\w.\-])[\w.\-]{1,128}+:(?P<value>\S{1,256})@(?:tcp6?|unix|cloudsql)\(",
    ),
    ";": (
        # ODBC and ADO.NET passwords may contain spaces, and semicolons within braces.
        r"(?i:;\s?(?:pwd|password))=(?P<value>\{(?!\{)(?:[^}]|\}\}){1,512}\}|[^;\"'\\\n{$*][^;\"'\\\n]{0,512})",
    ),
    "<": (
        rf"<(?:\w{{1,32}}:)?{_NAME}(?:\s[^<>]{{0,512}}+)?(?<!/)>{_XML_CONTENT}",
        rf"(?i)<(?:name|key)>{_NAME}</\w{{3,4}}>\s*+<(?:value|string)>{_XML_CONTENT}",
        rf"(?i)\s(?:name|key)={_QUOTE}{_NAME}{_QUOTE}[^<>]{{0,256}}+(?<!/)>\s*+(?:<value>)?{_XML_CONTENT}",
        rf"(?i)\s(?:name|key)={_QUOTE}{_NAME}{_QUOTE}[^<>]{{0,256}}?\svalue={_QUOTED_VALUE}",
        rf"(?i)\svalue={_QUOTED_VALUE}{_QUOTE}\s++(?:name|key)={_QUOTE}{_NAME}",
    ),
    "alue": (
        # AWS validation errors quote the rejected value or a part of the request.
        rf"Value '(?P<value>[^']{{1,4096}}+)' at '{_NAME}'",
        rf"Value \((?P<value>[^()]{{1,4096}}+)\) for parameter {_NAME}",
        rf"(?i)\b(?:name|key){_QUOTE}: ?{_QUOTE}{_NAME}{_QUOTE}, ?{_QUOTE}value{_QUOTE}: ?{_QUOTED_VALUE}",
    ),
    ": ": (
        # YAML that an error message quotes. A long run of letters and digits is not a name or a sentence.
        rf"(?<![\w.:/\-]){_NAME}: ['\"]?(?=[\w+/\-]{{0,32}}?[A-Za-z0-9]{{16}})(?=[^\s\d]{{0,64}}+\d)"
        r"(?P<value>[\w+/=\-]{16,512}+)(?!:)",
    ),
    " ": (
        # In prose, only a word with both letters and digits is taken for a value.
        r"(?<![A-Za-z0-9.])(?i:password|passphrase|api[_ ]?key|token)(?:: ['\"]?| ['\"])"
        r"(?=[^\s\d]{0,64}+\d)(?=[^\sA-Za-z]{0,64}+[A-Za-z])(?P<value>[^\s'\",:;{}()\[\]\\]{8,512}+)(?!:)",
    ),
}
_COMPILED_PATTERNS: Final = {
    marker: tuple(map(re.compile, patterns)) for marker, patterns in _TEXT_PATTERNS.items()
}

_YAML_KEY: Final = rf"^(?P<indent> {{0,64}}+)(?:- )?[\"']?{_NAME}[\"']?:"
_YAML_BLOCK: Final = r"(?P=indent) ++(?P<value>[^\n]++(?:\n++(?P=indent) [^\n]*+)*)"
_YAML_PATTERNS: Final = (
    # Block scalars, anchored values, scalars on the next line, name-value pairs and flow mappings.
    re.compile(rf"(?m)(?={_YAML_KEY} ++[|>][\d+\-]{{0,2}}[ \r]*+\n{_YAML_BLOCK})"),
    re.compile(rf"(?m){_YAML_KEY} ++&\S++ (?P<value>[^\n]++)"),
    re.compile(rf"(?m){_YAML_KEY}[ \r]*+\n(?P=indent) ++(?P<value>[^\s:]++)\r?$"),
    re.compile(rf"(?i)\b(?:name|key): [\"']?{_NAME}[\"']?,?\s++value: ++(?P<value>[^\n]++)"),
    re.compile(rf"[{{,] ?{_NAME}: (?P<value>\"[^\"\n]*+\"|'[^'\n]*+'|[^\s,{{}}]++)(?= ?[,}}])"),
)


def iter_format_spans(text: str) -> Iterator[Span]:
    """Yield the spans of credentials in any text. A span may contain a placeholder instead of a value."""
    for marker, patterns in _COMPILED_PATTERNS.items():
        if marker in text:
            yield from _iter_values(patterns, text)


def iter_yaml_spans(text: str) -> Iterator[Span]:
    """Yield the spans of YAML credentials that are not on a plain `key: value` line."""
    return _iter_values(_YAML_PATTERNS, text)


def _iter_values(patterns: Iterable[re.Pattern[str]], text: str) -> Iterator[Span]:
    for pattern in patterns:
        for match in pattern.finditer(text):
            if "name" not in pattern.groupindex or is_assigned_secret(match["name"]):
                yield match.span("value")
