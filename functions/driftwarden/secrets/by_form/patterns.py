"""Detect credentials in free text by their format or a preceding keyword.

`detect-secrets` 1.5 is not used because it is about 30 times slower per character (100 times with its entropy
rules, which also flag most names and ids). It also misses passwords containing `@` or `/` in URLs, headers,
arguments and unquoted assignments. Every pattern here must run in linear time.

That is why they have bounded repeats, possessive quantifiers (`{0,4}+`) and atomic groups (`(?>...)`). A
substring test before a search, such as `"eyJ" in text`, skips most texts cheaply. A span is the start and
the end of a credential, as in a slice.
"""

import re
from collections.abc import Iterator
from typing import Final

from driftwarden.secrets.by_form.names import is_assigned_secret
from driftwarden.secrets.by_form.text_formats import iter_format_spans, iter_yaml_spans
from driftwarden.secrets.by_form.url_tokens import iter_url_tokens
from driftwarden.secrets.text.matcher import Span, merge_spans, replace_spans
from driftwarden.secrets.text.references import MASK

_VENDOR_FORMATS: Final = (
    r"A(?:KIA|SIA)[A-Z0-9]{16}(?![A-Za-z0-9])",  # AWS access key id: AKIA...
    r"gh[pousr]_[A-Za-z0-9]{20,255}",  # GitHub: ghp_...
    r"github_pat_\w{20,255}",  # GitHub
    r"glpat-[\w-]{20,100}",  # GitLab
    r"xox[abeprs]-[\w-]{10,255}",  # Slack: xoxb-...
    r"xapp-[\w-]{20,255}",  # Slack
    r"[sr]k_(?:live|test)_\w{10,255}",  # Stripe: sk_live_...
    r"whsec_\w{16,128}",  # Stripe webhooks
    r"npm_[A-Za-z0-9]{36}",  # npm
    r"pypi-AgE[\w-]{40,255}",  # PyPI
    r"SG\.[\w-]{16,32}\.[\w-]{16,64}",  # SendGrid
    r"AIza[\w-]{35}",  # Google
    r"sk-(?:ant-|proj-)?[A-Za-z0-9][\w-]{24,255}",  # OpenAI and Anthropic: sk-proj-...
    r"hvs\.[\w-]{20,255}",  # Vault
    r"do[opr]_v1_[a-f0-9]{64}",  # DigitalOcean: dop_v1_...
    r"shp(?:at|ca|pa|ss)_[a-fA-F0-9]{32}",  # Shopify: shpat_...
    r"hf_[A-Za-z0-9]{30,64}",  # Hugging Face
    r"da2-[a-z0-9]{26}(?![a-z0-9])",  # AppSync
    r"AGE-SECRET-KEY-1[A-Z0-9]{58}",  # age
    r"[0-9]{8,10}:AA[\w-]{33}(?![\w-])",  # Telegram: 123456789:AA...
)
_VENDOR_TOKEN: Final = re.compile(f"(?:{'|'.join(_VENDOR_FORMATS)})")
_JSON_WEB_TOKEN: Final = re.compile(r"(?<![\w-])eyJ[\w-]{8,4096}+\.eyJ[\w-]{8,8192}+\.[\w-]{1,2048}")
"""`eyJ<header>.eyJ<claims>.<signature>`."""
_PRIVATE_KEY: Final = re.compile(
    r"-----BEGIN [A-Z0-9 ]{0,40}PRIVATE KEY(?: BLOCK)?-----.*?"
    r"(?:-----END [A-Z0-9 ]{0,40}PRIVATE KEY(?: BLOCK)?-----|\Z)",
    re.DOTALL,
)
"""A PEM block with a private key. If its last line is missing, the rest of the text."""


_URL: Final = re.compile(r"://([^\s\"'<>`\\]{3,4096})")
"""A URL after its scheme: `://app:secret@db/orders`."""
_USER: Final = re.compile(r"(?>(?:\{\{resolve:[^}]+\}\}|\$\{[^}]*\}|[^/@:{}?#]|\{(?!\{))*):")
"""The user name and its colon: `app:`. A colon inside `{{resolve:...}}` or `${...}` does not end it."""
_PORT: Final = re.compile(r"[0-9]{2,5}(?:[/?#,]|$)")
"""`5432/`, which shows that the colon followed a host and not a user name."""
_HOST_AFTER: Final = re.compile(r"@(?=\[?[\w.\-:{}$*%]+\]?(?:[/,;?#&)]|$))")
"""An `@` before a host, as in `@db:5432/` or `@[::1]`."""
_NEXT_URL: Final = re.compile(r"[,;|]\w[\w+.-]{1,20}://")
"""The start of the next URL in a list: `,redis://`."""
_QUERY: Final = re.compile(r"\?[\w.\-]+=")
"""The start of a query: `?sslmode=`."""
_INTERPOLATION: Final = re.compile(r"\{\{resolve:[^}]+\}\}|\$\{[^}]*\}")
"""`{{resolve:ssm:name}}` or `${Password}`."""


_NAME: Final = r"(?<![\w\-])(?<!(?<!\$)\.)(?P<name>-{0,2}[A-Za-z_][\w.\-]{0,79}+)"
"""`db.password` or `--token`, but not the end of a longer name. A `$.` JSONPath prefix is allowed."""
_QUOTED: Final = r"(?P<open>\\{0,7}[\"'])(?P<quoted>(?>(?:(?!(?<!\\)(?P=open)).){1,8192}))(?P=open)"
r"""`'a b'` or `"a b"`. In nested JSON, backslashes precede the quotes: `\"a b\"`."""

_BARE_PART: Final = (
    r"\$\{[^}\s]{1,256}\}"  # A variable: ${NAME}
    r"|\$\([^)]{1,256}\)"  # A command: $(cat file)
    r"|\{\{[^}\s]{1,512}\}\}"  # A reference: {{resolve:ssm:name}}
    r"|[^\s;&\"'<>,)}\]\\]"  # Any character that is no delimiter
    # A comma or closing bracket, unless a delimiter or another assignment follows
    r"|[,)}\]](?=[^\s\"',;&)}\]\\])(?![\w.\-]+\s?[=:])"
    r"|\\(?![\"'n\\])"  # A backslash that starts no escape
)
_BARE: Final = rf"(?P<bare>(?>(?:{_BARE_PART}){{1,4096}}))"
"""A value without quotes: `a,b` in `password=a,b,user=app`."""
_VALUE: Final = re.compile(rf"(?:{_QUOTED}|{_BARE})", re.DOTALL)
_LIST_ELEMENT: Final = re.compile(rf"[\[,]\s{{0,16}}{_QUOTED}", re.DOTALL)
"""`["a"` or `, "b"`."""
_ASSIGNMENT: Final = re.compile(
    rf"{_NAME}(?:\\{{0,7}}[\"']\s{{0,4}}(?:=>|:)|\s{{0,4}}(?::=|=>|==?))(?P<space>\s{{0,4}})"
)
"""What precedes an assigned value: `password=`, `password := ` or `password": `."""
_ARGUMENT: Final = re.compile(r"(?<![\w\-])(?P<name>--?[A-Za-z][\w\-]{1,60}+)(?P<space>\s{1,4})(?!-)")
"""An option that a value follows: `--password `."""
_USER_ARGUMENT: Final = re.compile(
    r"(?<![\w\-])(?:-u|--user|--proxy-user)[\s=]{1,4}[\"']?[^\s:\"'/]{1,128}:([^\s\"']{1,512})"
)
"""curl's `-u app:secret`. Here and in the next four patterns, the group is the credential."""
_HEADER: Final = re.compile(
    r"(?i)(?<![\w\-])(?:proxy-)?authorization\\{0,7}[\"']?\s{0,4}[:=]\s{0,4}+\\{0,7}+[\"']?+"
    r"(?>(?:(?:bearer|basic|digest|token|apikey|negotiate|splunk|aws4-hmac-sha256)\s{1,4}+)?)"
    r"([^\s\"'\\]{4,4096}[^\"'\\\n]{0,4096})"
)
"""`Authorization: Bearer abcd`, or the same as a JSON field."""
_COOKIE: Final = re.compile(r"(?i)(?<![\w\-])(?:set-)?cookie:\s{0,4}+([^\"'\\\n]{4,4096})")
"""`Cookie: session=abcd`."""
_BEARER: Final = re.compile(r"(?i)(?<![\w\-])(?:bearer|basic)\s{1,4}([A-Za-z0-9._~+/\-]{16,4096}={0,2})")
"""`Bearer <token>` or `Basic <token>`, without a header name."""
_SIGNATURE: Final = re.compile(
    r"(?<=[?&])(?:sig|X-Amz-Signature|X-Amz-Credential|Signature)=([\w%+/=.\-]{16,2048})"
)
"""`X-Amz-Signature=<signature>` in the query of a signed URL."""
_YAML_LINE: Final = re.compile(
    rf"^[ \t]{{0,64}}(?:- )?(?P<key>[\"']?){_NAME}(?P=key)[ \t]{{0,16}}:[ \t]{{1,16}}"
    r"(?P<line>[^\s|>&\[{#][^\n]{0,4096})$",
    re.MULTILINE,
)
"""A line with a plain value: `  password: abcd` or `- "token": abcd`."""

MAPPING_EXPRESSION: Final = re.compile(
    r"\$?(?:method|integration|context|stageVariables|request|response)\.[\w.\-]+"
)
"""An API Gateway or EventBridge mapping expression, such as `method.request.header.Authorization`."""

# Variables, placeholders, masks, ARNs and keywords.
_PLACEHOLDER: Final = re.compile(
    r"(?:\$\{[^}]*\}|\$\([^)]*\)|\$[A-Z_][A-Z0-9_]*"  # ${name}, $(command) or $NAME
    r"|\{\{[^}]*\}\}|%\(\w+\)s|%s)+"  # {{name}}, %(name)s or %s
    r"|<[^<>]*>"  # <your password>
    r"|\*+(?: \(#.*)?"  # *** or *** (#1f3a)
    r"|arn:aws.*"
    r"|!(?:Ref|Sub|GetAtt|ImportValue|FindInMap|Join|Select)\b.*"  # !Ref Password
    r"|(?i:true|false|null|none|nil|undefined|yes|no|on|off)",
    re.DOTALL,
)
# Function calls, subscripts and attribute lookups in source code: `get_token(` or `os.`.
_CODE_EXPRESSION: Final = re.compile(
    r"[A-Za-z_][\w.]*[(\[]|(?:self|os|event|process|context|args|config|request|req|env|var|local|data|module"
    r"|settings|secrets)\."
)

_KEYWORDS: Final = (
    "pass",
    "secret",
    "token",
    "key",
    "cred",
    "auth",
    "pwd",
    "dsn",
    "cookie",
    "sig",
    "pw",
    "pin",
    "connection",
)
"""Parts of credential names. A text without any of them is not searched for assignments or headers."""
_DELIMITERS: Final = ("=", " ", '"', "'", "ation:", "ookie:")
"""What separates a name from its value. The last two end `Authorization:` and `Cookie:`."""
_MIN_TOKEN_LENGTH: Final = 20


def mask_text_credentials(text: str) -> str:
    """Replace each credential that `find_credential_spans` detects with `***`."""
    spans = find_credential_spans(text)
    if not spans:
        return text
    return replace_spans(text, spans, MASK)


def find_credential_spans(text: str) -> list[Span]:
    """Return the sorted, non-overlapping spans of credentials in a string.

    Detects vendor tokens, private keys, URL signatures, and passwords in URLs, assignments, command arguments
    and headers, as well as the formats in `text_formats`.
    """
    spans = _filter_literals(text, iter_format_spans(text))
    if len(text) >= _MIN_TOKEN_LENGTH:
        spans += _find_formatted_tokens(text)
    if "://" in text:
        spans += iter_url_tokens(text)
        if "@" in text:
            spans += _find_url_passwords(text)
    # Fast path: most strings are names, ids or ARNs, which contain none of these delimiters.
    if any(delimiter in text for delimiter in _DELIMITERS):
        lowered = text.lower()
        if any(word in lowered for word in _KEYWORDS):
            spans += _find_labelled_credentials(text)
        if "-u" in lowered:
            spans += (match.span(1) for match in _USER_ARGUMENT.finditer(text) if is_literal_value(match[1]))
        if "earer " in text or "asic " in text:  # `Bearer` or `Basic`, capitalized or not.
            # The text after `Basic` or `Bearer` can be an ordinary word rather than a token.
            spans += (match.span(1) for match in _BEARER.finditer(text) if not match[1].isalpha())
    if not spans:
        return spans
    return merge_spans(spans)


def mask_yaml_credentials(text: str) -> str:
    """Mask the values of YAML lines such as `password: ...`.

    Use this only on property values. In prose, a colon does not imply an assignment.
    """
    spans = find_yaml_credential_spans(text)
    if not spans:
        return text
    return replace_spans(text, spans, MASK)


def find_yaml_credential_spans(text: str) -> list[Span]:
    """Return the sorted, non-overlapping spans that `mask_yaml_credentials` masks."""
    if ":" not in text:
        return []
    spans = _filter_literals(text, iter_yaml_spans(text))
    for match in _YAML_LINE.finditer(text):
        value = match["line"]
        is_whole_text = match.span() == (0, len(text))
        if is_whole_text and (" " in value or value.isalpha()):
            continue  # "Secret: see the runbook", "AccessToken: hours"
        if is_assigned_secret(match["name"]) and is_literal_value(value.strip("\"' ")):
            spans.append(match.span("line"))
    return merge_spans(spans)


def _find_formatted_tokens(text: str) -> Iterator[Span]:
    """Yield the spans of the tokens and keys that their format alone identifies."""
    for match in _VENDOR_TOKEN.finditer(text):
        if _is_word_start(text, match.start()):
            yield match.span()
    if "eyJ" in text:
        yield from (match.span() for match in _JSON_WEB_TOKEN.finditer(text))
    if "PRIVATE KEY" in text:
        yield from (match.span() for match in _PRIVATE_KEY.finditer(text))


def _filter_literals(text: str, spans: Iterator[Span]) -> list[Span]:
    return [(start, end) for start, end in spans if is_literal_value(text[start:end].strip("\"' \r\n"))]


def _find_labelled_credentials(text: str) -> Iterator[Span]:
    if "=" in text or ":" in text:
        yield from _find_assigned_values(text, _ASSIGNMENT)
        for pattern in (_HEADER, _COOKIE, _SIGNATURE):
            yield from (match.span(1) for match in pattern.finditer(text) if is_literal_value(match[1]))
    if "-" in text:
        yield from _find_assigned_values(text, _ARGUMENT)


def _find_assigned_values(text: str, name_pattern: re.Pattern[str]) -> Iterator[Span]:
    """Yield the spans of literals that follow credential names, excluding their quotes."""
    for name in name_pattern.finditer(text):
        if not is_assigned_secret(name["name"]):
            continue
        for value in _match_values(text, name.end()):
            if value["quoted"] is not None:
                group = "quoted"
            elif name["space"] and _CODE_EXPRESSION.match(value["bare"]):
                continue  # Source code that computes the value.
            else:
                group = "bare"
            if is_literal_value(value[group]):
                yield value.span(group)


def _match_values(text: str, start: int) -> list[re.Match[str]]:
    """Match the value at `start`, or each element if it is a list of quoted strings."""
    elements = []
    position = start
    while element := _LIST_ELEMENT.match(text, position):
        elements.append(element)
        position = element.end()
    if elements:
        return elements
    if value := _VALUE.match(text, start):
        return [value]
    return []


def is_literal_value(text: str) -> bool:
    """Return whether the text is a literal rather than a variable, placeholder or reference."""
    return (
        not _PLACEHOLDER.fullmatch(text)
        and not MAPPING_EXPRESSION.fullmatch(text)
        and not text.startswith("{{resolve:")
    )


def _is_word_start(text: str, position: int) -> bool:
    return position == 0 or not (text[position - 1].isalnum() or text[position - 1] == "_")


def _find_url_passwords(text: str) -> Iterator[Span]:
    for run in _URL.finditer(text):
        start = run.start(1)
        for following in _NEXT_URL.finditer(text, start, run.end()):
            yield from _find_url_password(text, start, following.start())
            start = following.end()
        yield from _find_url_password(text, start, run.end())


def _find_url_password(text: str, start: int, end: int) -> Iterator[Span]:
    """Yield the password's span. `text[start:end]` is one URL without its scheme."""
    user = _USER.match(text, start, end)
    if user is None:
        return
    size = _measure_password(text[user.end() : end])
    if not _has_only_placeholders(text[user.end() : user.end() + size]):
        yield user.end(), user.end() + size


def _measure_password(rest: str) -> int:
    """Return the length of the password that follows `://user:`, or 0 if there is none.

    Passwords often contain unescaped `@` and `/`, so the password ends at the last `@` that precedes a host.
    A query string after the first `@` is ignored.
    """
    if _PORT.match(rest):
        return 0

    first_at_sign = max(rest.find("@"), 0)
    if query := _QUERY.search(rest, first_at_sign):
        rest = rest[: query.start()]
    ends = [match.start() for match in _HOST_AFTER.finditer(rest)]
    if ends:
        return ends[-1]
    return first_at_sign


def _has_only_placeholders(password: str) -> bool:
    literal = _INTERPOLATION.sub("", password)
    return not literal or literal == MASK
