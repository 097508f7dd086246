"""The `keep` command."""
