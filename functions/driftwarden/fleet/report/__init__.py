"""Builds the report across stacks.

`collect.py` loads the rows, and `document.py` defines the report.
"""
