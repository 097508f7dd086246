"""Defines histories, findings and their stored forms.

Start at `history.py` and `finding.py`.
"""
