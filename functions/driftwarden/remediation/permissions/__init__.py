"""Derive the IAM permissions that scans and reverts need."""
