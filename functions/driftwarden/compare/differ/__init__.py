"""Walks the expected and live properties, and yields their differences.

Start at `walk.py`. `undeclared.py` checks the values that the template omits.
"""
