"""Edits YAML and JSON without changing comments or layout.

Start at `editing.py`.
"""
