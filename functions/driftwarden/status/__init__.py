"""The status of all stacks, listed or in a fleet. `driftwarden status`, the pages and the UI show it.

Start at `loader.py`. `rows.py` builds a row from each stack's finding history, and `collect.py` reuses those
that have not changed. `document.py` defines the result, which each fleet also stores for its own stacks.
"""
