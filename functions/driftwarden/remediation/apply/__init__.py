"""Apply a revert plan, and verify the result."""
