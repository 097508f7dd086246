"""Applies the three kinds of masking to findings, errors and state.

`collect.py` registers the secrets of a scan, and `findings.py` turns a difference into a finding.
"""
