"""The response function, which accepts, ignores, withdraws and scans for the `respond` state machine."""
