"""Builds the SNS alert for a scan."""
