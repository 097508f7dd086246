"""Converts the authors that 0.6.0 stored with a finding.

That release had two lookups. One stored the likeliest write as `who`. The other stored `author`, whose
`writers` were names such as `role Release` or `alice`. Both become the `identities` of one `Author`.
"""

from __future__ import annotations

from typing import Any, Final

_ROLE_PREFIX: Final = "role "
_UNCHECKED_AUTHOR: Final = {"state": "unconfirmed", "doubt": "an earlier release did not test for that"}


def upgrade_authors(finding: Any) -> Any:
    """Return a stored finding with its author, and those of its edits, in the present form.

    Raises:
        ValueError: A part has an unexpected shape.
    """
    try:
        return _upgrade_finding({**finding})
    except (AttributeError, KeyError, TypeError) as error:
        raise ValueError("a finding is malformed") from error


def _upgrade_finding(finding: dict[str, Any]) -> dict[str, Any]:
    finding = _upgrade_author(finding)
    is_final = finding.pop("isAuthorFinal", False)
    if who := finding.pop("who", None):
        author = _add_who(finding.get("author") or _UNCHECKED_AUTHOR, {**who})
        # A confirmed author has its own query for as long as a late record can withdraw it.
        if not is_final and author["state"] != "confirmed":
            # The next scan adds the hashes of the value, and repeats the lookup.
            author.setdefault("query", {"after": finding.get("editedAfter", ""), "seenAt": finding["since"]})
        finding["author"] = author

    if edits := finding.get("revisions", {}).get("edits"):
        finding["revisions"] = finding["revisions"] | {"edits": [_upgrade_author(edit) for edit in edits]}
    return finding


def _upgrade_author(owner: dict[str, Any]) -> dict[str, Any]:
    """Return a finding or an edit whose author has `identities` instead of `writers`."""
    author = {**(owner.get("author") or {})}
    if "writers" not in author:
        return owner
    author["identities"] = [_parse_name(name) for name in author.pop("writers")]
    return owner | {"author": author}


def _parse_name(name: str) -> dict[str, Any]:
    if name.startswith(_ROLE_PREFIX):
        return {"person": name, "role": name.removeprefix(_ROLE_PREFIX), "isTool": True}
    return {"person": name}


def _add_who(author: dict[str, Any], who: dict[str, Any]) -> dict[str, Any]:
    """Return an author with `who` as its first identity."""
    others = who.pop("others", ())
    identities = [who, *({"person": name} for name in others)]
    for writer in author.get("identities", ()):
        # `who` has the name of a role without its account.
        if writer.get("isTool") and writer["role"].rpartition("/")[2] == who.get("role"):
            who.update(role=writer["role"], isTool=True)
        elif writer["person"] not in (who["person"], *others):
            identities.append(writer)
    return author | {"identities": identities}
