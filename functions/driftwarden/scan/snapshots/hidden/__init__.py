"""Compares hashes where a declared value is hidden, as by a NoEcho parameter.

Start at `changes.py`.
"""
