"""Render the plans and results of `drift --revert` and `drift --accept` for the terminal.

`plans.py` prints what will happen before the user confirms, and `results.py` what happened. Names and values
come from AWS, so they are escaped. For example, a tag with a terminal escape sequence cannot erase a warning.
"""
