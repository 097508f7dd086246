"""Locate credentials in webhook URLs, connection strings, XML, YAML and AWS error messages.

Each pattern has a `value` group. If it also has a `name` group, the name must indicate a credential. All
repetitions are bounded or possessive, so that matching takes linear time.
"""

import re
from collections.abc import Iterable, Iterator
from typing import Final

from driftwarden.secrets.by_form.names import is_assigned_secret
from driftwarden.secrets.text.matcher import Span

_NAME: Final = r"(?P<name>[A-Za-z_][\w.\-]{0,79}+)"
"""A name that may be a credential's: `db.password`."""
_QUOTE: Final = r"""\\{0,7}["']"""
r"""A quote, with the backslashes that nested JSON adds: `'` or `\"`."""
_QUOTED_VALUE: Final = r"""\\{0,7}(?P<quote>["'])(?P<value>(?>(?:(?!\\{0,7}(?P=quote)).){1,4096}))"""
"""An opening quote and the text up to the closing one: `'abcd`."""
_XML_CONTENT: Final = (
    r"\s*+(?P<cdata><!\[CDATA\[)?(?P<value>(?(cdata)(?s:(?!\]\]>|<!\[CDATA).)+|[^<]++(?=</)))"
)
"""The text of an element: `abcd` before `</`, or `<![CDATA[abcd`."""
_TOKEN: Final = r"(?P<value>(?=[A-Za-z_\-]{0,256}+[0-9])[\w%=+\-]{20,512}+)"  # noqa: S105 - a pattern
"""At least 20 characters, with a digit among them. The examples below write it as TOKEN."""

# Services that authenticate a webhook by its path alone.
_WEBHOOK_PREFIX: Final = (
    r"hooks\.slack(?:-gov)?\.com/\w{1,16}|discord(?:app)?\.com/api(?:/v\d{1,2})?/webhooks"
    r"|office(?:365)?\.com/webhook(?:b2)?|hooks\.zapier\.com/hooks|maker\.ifttt\.com/trigger"
    r"|pagerduty\.com/(?:integration|x-ere)|victorops\.com/integrations|sumologic\.com/receiver"
    r"|api\.telegram\.org|hc-ping\.com|hook\.\w{2,8}\.make\.com"
)


_KNOWN_WEBHOOK_URL: Final = re.compile(rf"(?i:{_WEBHOOK_PREFIX})/(?P<value>[\w@:%=/\-]{{16,1024}})")
"""`hooks.slack.com/services/T000/B000/abcdefgh`."""
_OTHER_WEBHOOK_URL: Final = re.compile(
    rf"(?i:[/_](?:web)?hooks?(?:\.[\w.:\-]{{1,253}}+)?)/(?:[\w\-]{{1,19}}/){{0,3}}{_TOKEN}"
)
"""`/webhooks/orders/TOKEN` or `/hooks.example.com/TOKEN`."""
_QUERY_KEY: Final = re.compile(rf"[?&](?:key|code|subscription-key)={_TOKEN}")
"""`?code=TOKEN`."""
_URL_USER: Final = re.compile(rf"://{_TOKEN}:?@")
"""`://TOKEN@`."""

_ORACLE_CLIENT_LOGIN: Final = re.compile(
    r"(?i:jdbc:oracle:\w{1,8}:|sqlplus (?:-\w )?)[\w$#]{1,128}/(?P<value>\S{1,256})@"
)
"""`jdbc:oracle:thin:app/abcd@` or `sqlplus app/abcd@`."""
_ORACLE_LOGIN: Final = re.compile(
    r"(?<![^\s=\"'])\w{1,128}+/(?P<value>[^\s/]{1,256})@(?://|\(|[\w.\-]{1,255}:\d{4,5}[/:])"
)
"""`app/abcd@db:1521/` or `app/abcd@//`."""
_GO_MYSQL_LOGIN: Final = re.compile(
    r"(?<![\w.\-])[\w.\-]{1,128}+:(?P<value>\S{1,256})@(?:tcp6?|unix|cloudsql)\("
)
"""`app:abcd@tcp(`."""

_ODBC_LOGIN: Final = re.compile(
    r"(?i:;\s?(?:pwd|password))=(?P<value>\{(?!\{)(?:[^}]|\}\}){1,512}\}|[^;\"'\\\n{$*][^;\"'\\\n]{0,512})"
)
"""`;Pwd=ab cd` or `;Password={ab;cd}`. ODBC and ADO.NET allow spaces, and semicolons within braces."""

_XML_ELEMENT: Final = re.compile(rf"<(?:\w{{1,32}}:)?{_NAME}(?:\s[^<>]{{0,512}}+)?(?<!/)>{_XML_CONTENT}")
"""`<password>abcd</password>`."""
_XML_ELEMENT_PAIR: Final = re.compile(
    rf"(?i)<(?:name|key)>{_NAME}</\w{{3,4}}>\s*+<(?:value|string)>{_XML_CONTENT}"
)
"""`<name>password</name><value>abcd</value>`."""
_XML_NAMED_ELEMENT: Final = re.compile(
    rf"(?i)\s(?:name|key)={_QUOTE}{_NAME}{_QUOTE}[^<>]{{0,256}}+(?<!/)>\s*+(?:<value>)?{_XML_CONTENT}"
)
"""`<entry key="password">abcd</entry>`."""
_XML_NAME_THEN_VALUE: Final = re.compile(
    rf"(?i)\s(?:name|key)={_QUOTE}{_NAME}{_QUOTE}[^<>]{{0,256}}?\svalue={_QUOTED_VALUE}"
)
"""`<add key="password" value="abcd"/>`."""
_XML_VALUE_THEN_NAME: Final = re.compile(
    rf"(?i)\svalue={_QUOTED_VALUE}{_QUOTE}\s++(?:name|key)={_QUOTE}{_NAME}"
)
"""`<add value="abcd" key="password"/>`."""

_REJECTED_FIELD: Final = re.compile(rf"Value '(?P<value>[^']{{1,4096}}+)' at '{_NAME}'")
"""A validation error from AWS: `Value 'abcd' at 'password'`."""
_REJECTED_PARAMETER: Final = re.compile(rf"Value \((?P<value>[^()]{{1,4096}}+)\) for parameter {_NAME}")
"""A validation error from AWS: `Value (abcd) for parameter password`."""
_JSON_PAIR: Final = re.compile(
    rf"(?i)\b(?:name|key){_QUOTE}: ?{_QUOTE}{_NAME}{_QUOTE}, ?{_QUOTE}value{_QUOTE}: ?{_QUOTED_VALUE}"
)
"""A part of a request that an error quotes: `"Name": "password", "Value": "abcd"`."""

_QUOTED_YAML: Final = re.compile(
    rf"(?<![\w.:/\-]){_NAME}: ['\"]?(?=[\w+/\-]{{0,32}}?[A-Za-z0-9]{{16}})(?=[^\s\d]{{0,64}}+\d)"
    r"(?P<value>[\w+/=\-]{16,512}+)(?!:)"
)
"""YAML in an error: `secret: k3x9q2m7v5b8n1c4`. So long a run of letters and digits is not prose."""

_PROSE: Final = re.compile(
    r"(?<![A-Za-z0-9.])(?i:password|passphrase|api[_ ]?key|token)(?:: ['\"]?| ['\"])"
    r"(?=[^\s\d]{0,64}+\d)(?=[^\sA-Za-z]{0,64}+[A-Za-z])(?P<value>[^\s'\",:;{}()\[\]\\]{8,512}+)(?!:)"
)
"""`password 'abcd1234'` or `token: abcd1234`. Only a word with both letters and digits counts."""

# Grouped by a substring that every match contains. Most text has none of them.
_TEXT_PATTERNS: Final = {
    "://": (_KNOWN_WEBHOOK_URL, _OTHER_WEBHOOK_URL, _QUERY_KEY, _URL_USER),
    "@": (_ORACLE_CLIENT_LOGIN, _ORACLE_LOGIN, _GO_MYSQL_LOGIN),
    ";": (_ODBC_LOGIN,),
    "<": (_XML_ELEMENT, _XML_ELEMENT_PAIR, _XML_NAMED_ELEMENT, _XML_NAME_THEN_VALUE, _XML_VALUE_THEN_NAME),
    "alue": (_REJECTED_FIELD, _REJECTED_PARAMETER, _JSON_PAIR),  # Both "Value" and "value"
    ": ": (_QUOTED_YAML,),
    " ": (_PROSE,),
}


_YAML_KEY: Final = rf"^(?P<indent> {{0,64}}+)(?:- )?[\"']?{_NAME}[\"']?:"
"""A key at the start of a line: `  password:` or `- "password":`."""
_YAML_BLOCK: Final = r"(?P=indent) ++(?P<value>[^\n]++(?:\n++(?P=indent) [^\n]*+)*)"
"""The lines that are indented further than that key."""

_YAML_BLOCK_SCALAR: Final = re.compile(rf"(?m)(?={_YAML_KEY} ++[|>][\d+\-]{{0,2}}[ \r]*+\n{_YAML_BLOCK})")
"""`password: |`, and the indented lines below it."""
_YAML_ANCHORED_VALUE: Final = re.compile(rf"(?m){_YAML_KEY} ++&\S++ (?P<value>[^\n]++)")
"""`password: &db abcd`."""
_YAML_NEXT_LINE: Final = re.compile(rf"(?m){_YAML_KEY}[ \r]*+\n(?P=indent) ++(?P<value>[^\s:]++)\r?$")
"""`password:`, and one indented word on the next line."""
_YAML_PAIR: Final = re.compile(rf"(?i)\b(?:name|key): [\"']?{_NAME}[\"']?,?\s++value: ++(?P<value>[^\n]++)")
"""`name: password`, followed by `value: abcd`."""
_YAML_FLOW_ENTRY: Final = re.compile(
    rf"[{{,] ?{_NAME}: (?P<value>\"[^\"\n]*+\"|'[^'\n]*+'|[^\s,{{}}]++)(?= ?[,}}])"
)
"""`{user: app, password: abcd}`."""

_YAML_PATTERNS: Final = (
    _YAML_BLOCK_SCALAR,
    _YAML_ANCHORED_VALUE,
    _YAML_NEXT_LINE,
    _YAML_PAIR,
    _YAML_FLOW_ENTRY,
)


def iter_format_spans(text: str) -> Iterator[Span]:
    """Yield the spans of credentials in any text. A span may contain a placeholder instead of a value."""
    for marker, patterns in _TEXT_PATTERNS.items():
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
