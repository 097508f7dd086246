"""Predict which manual edits a deploy would undo. Nothing here writes to AWS.

`check.py` is the entry point. The steps are:

1. `assembly.py` or `change_sets.py` reads what the deploy would send.
2. A scan finds the manual edits of the deployed stacks.
3. `planned_deploy.py` and `resource_changes.py` work out what the deploy does to each resource.
4. `verdicts.py` decides what that means for each edit.
5. `check.py` masks the secrets, and `formats.py` renders the result.
"""
