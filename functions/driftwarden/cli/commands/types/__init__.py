"""The `types` command."""
