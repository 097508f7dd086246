"""Entry point of the `driftwarden` console script."""

from __future__ import annotations

from driftwarden.core.gc_tuning import pause_gc_for_imports


def start() -> None:
    """Import and run the CLI."""
    with pause_gc_for_imports():
        from driftwarden.cli.main import main
    main()
