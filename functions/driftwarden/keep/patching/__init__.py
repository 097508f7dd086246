"""Finds the place in a template that supplies a value, and plans its edit.

Start at `expressions.py`.
"""
