"""Defines the stored snapshot, and reads and writes it with its hash key.

Start at `document.py`.
"""
