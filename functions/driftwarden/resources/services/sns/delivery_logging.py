"""Read and revert a topic's `DeliveryStatusLogging`, which SNS stores as flat attributes."""

from __future__ import annotations

from typing import Final

from driftwarden.core.model import ABSENT
from driftwarden.resources.spec.protocols import ResourceRead, ResourceUpdate

_LOGGED_PROTOCOLS: Final = ("Application", "Firehose", "HTTP", "Lambda", "SQS")
_LOGGING_ATTRIBUTES: Final = ("SuccessFeedbackRoleArn", "SuccessFeedbackSampleRate", "FailureFeedbackRoleArn")


def read_delivery_status_logging(context: ResourceRead) -> list[dict[str, str]]:
    """Group flat attributes such as `SQSSuccessFeedbackRoleArn` into one entry per protocol."""
    spellings = _get_template_spellings(context)
    entries = []
    for protocol in _LOGGED_PROTOCOLS:
        settings = {
            attribute: context.get(f"main.{protocol}{attribute}") for attribute in _LOGGING_ATTRIBUTES
        }
        kept = {name: value for name, value in settings.items() if value is not ABSENT}
        if kept:
            entries.append({"Protocol": spellings.get(protocol.lower(), protocol), **kept})
    return entries


def _get_template_spellings(context: ResourceRead) -> dict[str, str]:
    """Map each protocol to its template spelling: any case, and `http/s` or `https` for HTTP."""
    spellings: dict[str, str] = {}
    for entry in context.get("props.DeliveryStatusLogging", []):
        protocol = entry.get("Protocol", "")
        folded = protocol.lower()
        if folded in {"http/s", "https"}:
            folded = "http"
        spellings.setdefault(folded, protocol)
    return spellings


def set_delivery_logging(update: ResourceUpdate) -> None:
    """Set the changed logging attributes. SNS rejects an empty sample rate, so 0 clears it."""
    desired, live = map(_index_by_protocol, update.get_values("DeliveryStatusLogging"))
    for protocol in sorted({*live, *desired}):
        for attribute in _LOGGING_ATTRIBUTES:
            unset_value = ""
            if attribute.endswith("Rate"):
                unset_value = "0"
            old = live.get(protocol, {}).get(attribute, unset_value)
            new = desired.get(protocol, {}).get(attribute, unset_value)
            if old != new:
                update.call(
                    "SetTopicAttributes",
                    {"TopicArn": update.id, "AttributeName": f"{protocol}{attribute}", "AttributeValue": new},
                )


def _index_by_protocol(entries: list[dict[str, str]] | None) -> dict[str, dict[str, str]]:
    names = {protocol.lower(): protocol for protocol in _LOGGED_PROTOCOLS}
    names |= {"http/s": "HTTP", "https": "HTTP"}

    by_protocol = {}
    for entry in entries or []:
        settings = dict(entry)
        spelling = settings.pop("Protocol")
        by_protocol[names.get(spelling.lower(), spelling)] = settings
    return by_protocol
