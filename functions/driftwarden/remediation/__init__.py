"""Drift remediation: write live values to the state (accept), or baseline values to AWS (revert)."""
