"""Fetches secrets, and resolves dynamic references.

Start at `baseline.py`.
"""
