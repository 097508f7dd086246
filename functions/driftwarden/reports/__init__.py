"""The report of one scan. Start at `document.py`, which has its model.

`text.py` formats it for a terminal, and `formats/` for other tools. `stack_commands.py` and `offers.py` build
the commands that respond to its findings.
"""
