"""Resolves the user's file, and compares it with the deployed template.

Start at `draft.py`.
"""
