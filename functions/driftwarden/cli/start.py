"""Entry point of the `driftwarden` console script."""

from __future__ import annotations

from driftwarden.start import importing


def start() -> None:
    """Import and run the CLI."""
    with importing():
        from driftwarden.cli.main import main
    main()
