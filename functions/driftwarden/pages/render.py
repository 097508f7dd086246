"""Renders self-contained HTML pages with Jinja2.

The Content Security Policy allows only the inline style and script, by hash.
"""

import base64
import hashlib
from collections.abc import Iterable
from functools import cache
from io import BytesIO
from pathlib import Path
from typing import Any, Final

from jinja2 import Environment, FileSystemLoader, StrictUndefined
from markupsafe import Markup, escape

from driftwarden.core.finding_ids import compute_finding_key
from driftwarden.core.formatting.names import format_count
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.formatting.timestamps import format_time, format_timestamp
from driftwarden.core.limits import MAX_REASON_CHARACTERS
from driftwarden.core.severity import SeverityLevel
from driftwarden.pages.hidden_note import HiddenNote
from driftwarden.version import __version__
from driftwarden.wording.description import explain_certainty, shorten_callers, shorten_roles
from driftwarden.wording.display import format_levels
from driftwarden.wording.marks import explain_marks

_TEMPLATES: Final = Path(__file__).with_name("templates")


def build_policy(form_action: str = "'none'") -> str:
    """Return the Content Security Policy of all pages. Only those of the UI submit forms."""
    style = _compute_csp_hash(_read_asset("style.css"))
    script = _compute_csp_hash(_read_asset("page.js"))
    return (
        f"default-src 'none'; style-src '{style}'; script-src '{script}'; "
        f"base-uri 'none'; form-action {form_action}"
    )


def render_page(template: str, **values: Any) -> bytes:
    """Render a file from `templates/` as UTF-8, escaping HTML and control characters in `values`.

    The value `ui` adds the navigation and the links of `driftwarden ui`. A stored page has none.
    """
    note = HiddenNote()
    parts = (
        _get_environment()
        .get_template(template)
        .generate(
            policy=build_policy(),
            # Safe to leave unescaped: these are packaged assets, not user input.
            style=Markup(_read_asset("style.css")),  # noqa: S704
            script=Markup(_read_asset("page.js")),  # noqa: S704
            version=__version__,
            hidden_note=note,
            **values,
        )
    )
    # A large page would take several times its size as a list of strings.
    page = BytesIO()
    for part in parts:
        note.watch(part)
        page.write(part.encode())
    return note.insert(page.getvalue())


@cache
def _get_environment() -> Environment:
    environment = Environment(
        loader=FileSystemLoader(_TEMPLATES),
        autoescape=True,
        finalize=_escape_value,
        undefined=StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
    )
    environment.globals["levels"] = list(SeverityLevel)
    environment.globals["max_reason"] = MAX_REASON_CHARACTERS
    environment.globals["ui"] = None
    environment.globals["explain_certainty"] = explain_certainty
    environment.globals["explain_marks"] = explain_marks
    environment.filters["compute_key"] = compute_finding_key
    environment.filters["format_count"] = format_count
    environment.filters["format_levels"] = format_levels
    environment.filters["format_number"] = "{:,}".format
    environment.filters["format_time"] = format_time
    environment.filters["format_timestamp"] = format_timestamp
    environment.filters["shorten_callers"] = shorten_callers
    environment.filters["shorten_roles"] = shorten_roles
    environment.filters["keep_words_whole"] = _keep_words_whole
    environment.filters["style_commands"] = _style_commands
    environment.filters["break_at_colons"] = _break_at_colons
    return environment


def _escape_value(value: Any) -> str:
    if isinstance(value, Markup):
        return value
    return escape_controls(str(value))


def _keep_words_whole(command: str) -> Markup:
    """Put each word with a hyphen in a `span`. Browsers would wrap an id or an option at the hyphen."""
    words: list[str] = []
    for word in escape_controls(command).split(" "):
        if "-" in word:
            words.append(Markup("<span>{}</span>").format(word))
        else:
            words.append(word)
    return Markup(" ").join(words)


def _style_commands(text: str, commands: Iterable[str]) -> Markup:
    """Set these commands as code where a text has them in backticks.

    Backticks alone do not identify a command of ours, because a tag's key or an error can have them too.
    """
    html = escape(escape_controls(text))
    for command in commands:
        html = html.replace(
            escape(f"`{command}`"), Markup("<code>{}</code>").format(_keep_words_whole(command))
        )
    return html


@cache
def _read_asset(name: str) -> str:
    return (_TEMPLATES / name).read_text(encoding="utf-8")


def _compute_csp_hash(text: str) -> str:
    return f"sha256-{base64.b64encode(hashlib.sha256(text.encode()).digest()).decode()}"


def _break_at_colons(type_name: str) -> Markup:
    """Let a browser break a long resource type after each `::`."""
    return Markup("::<wbr>").join(_escape_value(part) for part in type_name.split("::"))
