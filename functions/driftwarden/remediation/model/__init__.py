"""The data model of revert plans and their results."""
