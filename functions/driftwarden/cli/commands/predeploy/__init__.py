"""The `predeploy` command."""
