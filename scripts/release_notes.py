"""Print the changelog's section for a release. Fail if the tag does not name the package's version.

python -m scripts.release_notes TAG REPOSITORY_URL
"""

import re
import sys
from pathlib import Path
from typing import Final

from driftwarden.version import __version__

CHANGELOG: Final = Path(__file__).resolve().parents[1] / "CHANGELOG.md"


def build_notes(changelog: str, tag: str, repository_url: str) -> str:
    """Return the section of this version, with its relative links pointing at the tagged files.

    Raises:
        SystemExit: The tag names another version, or the changelog has no text for this one.
    """
    if tag != f"v{__version__}":
        sys.exit(f"The tag is {tag}, but the package's version is {__version__}. Use the tag v{__version__}.")
    section = re.search(rf"^## \[{re.escape(__version__)}\][^\n]*(.*?)(?=^## |\Z)", changelog, re.M | re.S)
    if not section or not section[1].strip():
        sys.exit(f"CHANGELOG.md has no text for {__version__}. Add it under `## [{__version__}] - DATE`.")
    return re.sub(r"\]\((?!https?:|#)", f"]({repository_url}/blob/{tag}/", section[1].strip())


if __name__ == "__main__":
    print(build_notes(CHANGELOG.read_text(encoding="utf-8"), tag=sys.argv[1], repository_url=sys.argv[2]))
