"""The tags of an Auto Scaling group, each of which also says whether new instances get it."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from driftwarden.core.model import ABSENT
from driftwarden.resources.spec.converters import map_items, pick, tag_list
from driftwarden.resources.spec.protocols import ResourceRead, ResourceUpdate
from driftwarden.resources.spec.siblings import list_or_empty


def _get_propagation(tags: Any) -> dict[str, bool]:
    explicit = [tag for tag in list_or_empty(tags) if isinstance(tag, Mapping) and "PropagateAtLaunch" in tag]
    return {str(tag.get("Key")): tag["PropagateAtLaunch"] in (True, "true") for tag in explicit}


def _find_changed_propagation(live_tags: Any, declared: Any) -> dict[str, bool]:
    desired = _get_propagation(declared)
    return {key: on for key, on in _get_propagation(live_tags).items() if desired.get(key, on) != on}


def read_tags(context: ResourceRead) -> Any:
    """Read tags. cdkd does not capture PropagateAtLaunch, so with a capture add it only where declared."""
    live_tags = context.get("main.Tags")
    if live_tags is ABSENT:
        return ABSENT
    if context.record.cdkd_capture is None:
        return map_items(pick("Key", "Value", "PropagateAtLaunch"))(live_tags)

    live = _get_propagation(live_tags)
    declared = _get_propagation(context.get("props.Tags", []))
    propagation = {key: {"PropagateAtLaunch": live[key]} for key in live.keys() & declared.keys()}
    return [{**tag, **propagation.get(tag["Key"], {})} for tag in tag_list(live_tags)]


def update_tags(update: ResourceUpdate) -> None:
    """Update tags, taking the required PropagateAtLaunch from the template or the live tag."""
    to_set, extra = update.diff_tags()
    group = {"ResourceId": update.id, "ResourceType": "auto-scaling-group"}
    if extra:
        update.call("DeleteTags", {"Tags": [{**group, "Key": key} for key in extra]})

    live_tags = update.get("main.Tags", [])
    declared = update.record.properties.get("Tags")
    changed_keys = _find_changed_propagation(live_tags, declared).keys() - set(extra)
    to_set = {tag["Key"]: tag.get("Value", "") for tag in live_tags if tag["Key"] in changed_keys} | to_set
    if to_set:
        propagation = _get_propagation(live_tags) | _get_propagation(declared)
        tags = [
            {**group, "Key": key, "Value": value, "PropagateAtLaunch": propagation.get(key, False)}
            for key, value in sorted(to_set.items())
        ]
        update.call("CreateOrUpdateTags", {"Tags": tags})
