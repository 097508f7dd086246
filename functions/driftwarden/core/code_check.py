"""The stored result of comparing a function's code with its template."""

from typing import Final

from driftwarden.core.json_model import LenientModel

CODE_HASH: Final = "CodeSha256"


class CodeCheck(LenientModel):
    """What is known about the code of one function. Hashes have the format of `CodeSha256`.

    Attributes:
        declaration: Hash of the `Code` property. The other fields apply only while it stays the same.
        live_hash: The package that was last checked, or "".
        expected_hash: The asset, or the last package that matched the inline text, or "".
        files_hash: Hash of the files of that package, including those that CloudFormation adds.
        skipped_files: The names of those added files, which the template does not show. None if not known.
        was_modified: Whether the function changed between its deploy and the first check.
    """

    declaration: str
    live_hash: str = ""
    expected_hash: str = ""
    files_hash: str = ""
    skipped_files: list[str] | None = None
    was_modified: bool = False
