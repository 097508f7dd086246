"""Scan report models and output formats."""
