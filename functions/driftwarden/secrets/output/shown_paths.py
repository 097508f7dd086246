"""Finds the free text of a finding that a `[[show]]` entry of the rule file publishes."""

import json
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from driftwarden.core.findings import Finding
from driftwarden.core.formatting.paths import matches_path
from driftwarden.core.keyed_lists import get_element_name
from driftwarden.core.model import PropertyPath
from driftwarden.core.policy_copies import remove_target
from driftwarden.secrets.by_form.harmless import suggests_credential
from driftwarden.secrets.text.embedded import parse_embedded_json


def iter_shown_texts(finding: Finding, patterns: Sequence[PropertyPath], physical_id: str) -> Iterator[str]:
    """Yield the texts at or below the patterns.

    A name that suggests a credential, such as `DB_PASS_PROD`, is a suspicion too. Its value stays hidden, and
    so does a copy of that value under another name.
    """
    if not patterns:
        return
    path = remove_target(finding.path)
    # An SSM parameter's name is not in the path.
    is_suspect = suggests_credential(f"{path} {physical_id * (path == ('Value',))}")
    allowed = []
    suspected = set()
    for side in (finding.expected, finding.live):
        for at, text, is_named in _iter_texts(side, path, is_suspect=is_suspect):
            if is_named:
                suspected.add(text)
            elif any(matches_path(pattern, at) for pattern in patterns):
                allowed.append(text)
    yield from (text for text in allowed if text not in suspected)


def _iter_texts(
    value: Any, path: PropertyPath, *, is_suspect: bool
) -> Iterator[tuple[PropertyPath, str, bool]]:
    """Yield each scalar with its path as a rule writes it, and whether its name suggests a credential."""
    if isinstance(value, str) and (document := parse_embedded_json(value)) is not None:
        if not suggests_credential(json.dumps(document)):
            yield path, value, is_suspect
        value = document
    if isinstance(value, Mapping):
        is_suspect = is_suspect or suggests_credential(get_element_name(value) or "")
        for key, item in value.items():
            yield from _iter_texts(item, (*path, key), is_suspect=is_suspect or suggests_credential(key))
    elif isinstance(value, list):
        for index, item in enumerate(value):
            # In a command, the word before a value can be its name.
            follows_name = index > 0 and isinstance(item, str) and suggests_credential(str(value[index - 1]))
            step = get_element_name(item) or index
            yield from _iter_texts(item, (*path, step), is_suspect=is_suspect or follows_name)
    else:
        yield path, str(value), is_suspect or _has_login(str(value))


def _has_login(text: str) -> bool:
    """Match `--db-pass=x`, `DB_PASS=x ./run` and `ftp://user:x@host`."""
    names = [part.rpartition(" ")[2] for part in text.split("=")[:-1]]
    return any(map(suggests_credential, names)) or "@" in text.partition("://")[2].partition("/")[0]
