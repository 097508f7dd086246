"""Severity rules for tags and descriptions."""

from typing import Final

from driftwarden.core.severity import SeverityLevel
from driftwarden.severity import triggers
from driftwarden.severity.rule import BuiltinRule

TAGS_RULE: Final = BuiltinRule(
    id="C-TEXT",
    types="*",
    paths="HostedZoneTags.** UserPoolTags.** FileSystemTags.** **.Tags.**",
    when=triggers.undirected(triggers.is_changed, "text has no unsafe direction"),
    level=SeverityLevel.LOW,
    published="metadata only",
)

RULES: Final = (
    TAGS_RULE,
    BuiltinRule(
        id="C-TEXT",
        types="*",
        paths="**.Description **.Comment DisplayName AlarmDescription GroupDescription",
        when=triggers.undirected(triggers.is_changed, "text has no unsafe direction"),
        level=SeverityLevel.LOW,
        published="metadata only",
    ),
)
