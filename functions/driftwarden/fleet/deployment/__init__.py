"""Finds a deployment, its scanners and their results for the commands.

Start at `lookup.py`.
"""
