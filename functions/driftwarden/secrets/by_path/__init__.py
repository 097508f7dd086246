"""Masks the paths at which a template has a secret.

Start at `mask.py`.
"""
