"""Converts the histories of release 0.4.0, which kept what was sent in each finding."""

from __future__ import annotations

from typing import Any, Final

_SENT_FIELDS: Final = ("alerted", "lastAlerted", "unconfirmedBy", "delivered")
_REMOVED_FIELDS: Final = ("deferredSince", "failingSinks")


def convert_findings(content: Any) -> Any:
    """Return a JSON object with `revisions` in each of its `findings`, and with their alerts in `sent`.

    Raises:
        ValueError: A finding is malformed.
    """
    findings = content.get("findings") if isinstance(content, dict) and "sent" not in content else None
    if not isinstance(findings, list) or any(not isinstance(f, dict) or "revisions" in f for f in findings):
        return content
    sent: dict[str, Any] = {"alerts": {}, "urgent": {}, "sinks": {}}
    try:
        converted = [_convert_finding(finding, sent) for finding in findings]
    except (AttributeError, KeyError, TypeError):
        raise ValueError("a finding is malformed") from None
    kept = {name: value for name, value in content.items() if name not in _REMOVED_FIELDS}
    return kept | {"findings": converted, "sent": sent}


def _convert_finding(finding: dict[str, Any], sent: dict[str, Any]) -> dict[str, Any]:
    """Revision 0 is the value that was alerted. The next scan numbers any other value."""
    key = finding["key"]
    revisions = {"id": finding["key"]}
    for sink, fingerprint in finding.get("delivered", {}).items():
        sent["sinks"].setdefault(sink, {})[key] = fingerprint
    if alerted := finding.get("alerted"):
        status = {"revision": 0, "level": alerted["level"], "digest": alerted["digest"]}
        at = finding.get("lastAlerted") or finding["since"]
        sent["alerts"][key] = status | {"at": at, "grouping": alerted.get("grouping", "")}
        if alerted["level"] == "critical":
            # The upgrade must not page for a known finding.
            sent["urgent"][key] = sent["alerts"][key]
        revisions["values"] = [status | {"seenAt": finding["since"]}]
    # A message about it may have been sent without being recorded, or a revert has ended it.
    sender = finding.get("unconfirmedBy", "")
    if sender.startswith("revert"):
        revisions["number"] = 1
    elif sender or not (alerted or _is_not_due(finding)):
        value = {name: finding[name] for name in ("level", "digest", "rule", "reason") if name in finding}
        revisions |= {"number": 1, "values": [value | {"revision": 1, "seenAt": finding["lastSeen"]}]}
    return {name: value for name, value in finding.items() if name not in _SENT_FIELDS} | {
        "revisions": revisions
    }


def _is_not_due(finding: dict[str, Any]) -> bool:
    """Return whether a finding without an alert was not due for one."""
    is_open = finding["state"] in ("new", "changed", "persisting", "unknown")
    is_waiting = finding.get("awaitsDeployment") or finding.get("observation", {}).get("isProvisional")
    return bool(is_waiting or not (is_open and finding.get("isDrift", True)))
