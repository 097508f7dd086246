"""Severity rules for tags and descriptions."""

from __future__ import annotations

from typing import Final

from driftwarden.compare.severity.rule import BuiltinRule, is_changed
from driftwarden.core.model import SeverityLevel

TAGS_RULE: Final = BuiltinRule(
    id="C-TEXT",
    types="*",
    paths="Tags Tags.** HostedZoneTags.** UserPoolTags.** FileSystemTags.** **.Tags.**",
    when=is_changed,
    level=SeverityLevel.LOW,
    reason="metadata only",
    symmetric=True,
)

RULES: Final = (
    TAGS_RULE,
    BuiltinRule(
        id="C-TEXT",
        types="*",
        paths=(
            "**.Description **.Comment DisplayName AlarmDescription GroupDescription HostedZoneConfig.Comment"
        ),
        when=is_changed,
        level=SeverityLevel.LOW,
        reason="metadata only",
        symmetric=True,
    ),
)
