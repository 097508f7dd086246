"""Build a revert plan from the result of a scan."""
