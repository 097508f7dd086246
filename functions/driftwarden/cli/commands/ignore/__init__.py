"""The `ignore` command."""
