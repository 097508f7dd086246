"""The `driftwarden` CLI, built on the same core functions as the Lambda handlers."""
