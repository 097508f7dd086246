"""What IAM lets a revert do: the check of a plan against the revert role, and the session policies."""
