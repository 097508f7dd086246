"""Builds the alert about a changed rule file."""

from __future__ import annotations

from collections.abc import Sequence

from driftwarden.core.advice import format_cli_command
from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.model import SourceKind
from driftwarden.core.rule_file import INVALID_FILE
from driftwarden.notifications.alert.message import Alert, fit_to_sns_limit, format_subject
from driftwarden.reports.document import Notice


def build_rules_alert(uri: str, notices: Sequence[Notice], deployment: str) -> Alert:
    """Build one alert with the redacted `notices` about the file at `uri`, the most severe first."""
    ranked = sorted(notices, key=lambda notice: notice.severity.rank)
    level = ranked[0].severity.value
    headline = "rules changed" if any(n.kind == "rulesChanged" for n in ranked) else "its record was replaced"
    advice = "A new rule has the severity of the worst finding that it could hide."
    if any(notice.message.startswith(INVALID_FILE) for notice in ranked):
        headline, advice = "the stored file is invalid", "Correct the file, and store it with `rules store`."
    options: tuple[str, ...] = ()
    source = SourceKind.CDKD if "/_driftwarden/" in uri else SourceKind.CLOUDFORMATION
    if source is SourceKind.CDKD:
        bucket, *prefix, _, _ = uri.removeprefix("s3://").split("/")
        options = ("--source", "cdkd", "--state-bucket", bucket, "--state-prefix", "/".join(prefix))
    attributes = {"kind": "notice", "severity": level, "change": "new", "source": source.value}
    fields = {"schemaVersion": 1, **attributes, "repeat": False, "headline": headline, "ignoreFile": uri}

    def build(limit: int) -> Alert:
        entries = [
            {"kind": n.kind, "severity": n.severity.value, "message": n.message} for n in ranked[:limit]
        ]
        omitted = len(ranked) - len(entries)
        lines = [
            f"Rule file {uri}: {headline}.",
            "",
            *(f"{entry['severity'].upper()}  {entry['message']}" for entry in entries),
            *([f"and {omitted:,} more"] if omitted else []),
            "",
            advice,
            "If you did not expect this change, check who may write to the bucket.",
            f"Show the file: {format_cli_command(deployment, 'rules', 'show', *options)}",
        ]
        return Alert(
            subject=format_subject(level, "notice", "rule file", headline),
            text="\n".join(map(escape_controls, lines)),
            json=dumps(fields | {"notices": entries, "omitted": {"notices": omitted}}).decode(),
            attributes=attributes | {"repeat": "false", "exitStatus": "0"},
        )

    return fit_to_sns_limit(build, (500, 100, 20, 1))
