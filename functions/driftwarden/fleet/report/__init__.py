"""Builds and renders the report across stacks.

`collect.py` loads the rows, `document.py` defines the report, and `page.py` renders it.
"""
