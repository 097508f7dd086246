"""Decides which properties declare the live values.

Start at `planning.py`.
"""
