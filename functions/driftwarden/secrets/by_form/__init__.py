"""Masks values that are named or formatted like credentials.

Start at `credentials.py`.
"""
