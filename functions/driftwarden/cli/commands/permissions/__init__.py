"""The `permissions` command."""
