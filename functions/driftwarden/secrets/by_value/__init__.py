"""Masks a known secret in any text.

Start at `redact.py`.
"""
