"""Severity rules for tags and descriptions."""

from __future__ import annotations

from typing import Final

from driftwarden.model import Level
from driftwarden.severity.rule import Rule, changed

TAGS: Final = Rule(
    id="C-TEXT",
    types="*",
    paths="Tags Tags.** TagSet.** HostedZoneTags.** UserPoolTags.** FileSystemTags.** TagList.** **.Tags.**",
    when=changed,
    level=Level.LOW,
    reason="metadata only",
    both_ways=True,
)

RULES: Final = (
    TAGS,
    Rule(
        id="C-TEXT",
        types="*",
        paths=(
            "**.Description **.Comment DisplayName AlarmDescription GroupDescription Tag.** "
            "HostedZoneConfig.Comment **.FriendlyName"
        ),
        when=changed,
        level=Level.LOW,
        reason="metadata only",
        both_ways=True,
    ),
)
