"""Driftwarden finds and reverts edits of the AWS resources that CloudFormation or cdkd deployed."""

from typing import TYPE_CHECKING

from driftwarden.version import __version__

if TYPE_CHECKING:
    from driftwarden.read.api import read_back

__all__ = ["__version__", "read_back"]


def __getattr__(name: str) -> object:
    # Imported lazily because loading the AWS SDK takes 0.2 s.
    if name == "read_back":
        from driftwarden.read.api import read_back

        return read_back
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
