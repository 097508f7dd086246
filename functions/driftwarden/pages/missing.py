"""The replacements for an HTML page that has moved or could not be rendered. They need no template engine."""

from html import escape

from driftwarden.core.errors import summarize_error


def describe_page_error(error: Exception) -> str:
    """Return the warning that the other outputs show. It quotes no value."""
    return (
        f"The HTML page could not be rendered ({summarize_error(error)}). "
        "The JSON report is complete. Report a bug."
    )


def render_missing_page(warning: str) -> bytes:
    """Return a page with only the warning, so that a link never leads to an outdated page or to none."""
    return _render_paragraph("Page not available", escape(warning))


def render_fleet_page(status_url: str) -> bytes:
    """Return a fleet's `latest.html`, to which old alerts link. It has only a link to the status page."""
    link = f'<a href="{escape(status_url)}">status page</a>'
    return _render_paragraph("Page moved", f"The findings of the discovered stacks are on the {link}.")


def _render_paragraph(title: str, html: str) -> bytes:
    head = f'<!doctype html><html lang="en"><meta charset="utf-8"><title>{title}</title>'
    return f"{head}<p>{html}</p></html>".encode()
