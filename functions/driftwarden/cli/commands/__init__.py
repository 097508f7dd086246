"""One module or package for each command, with the command's name.

It declares the command: its help, examples, options and their types. Every start of the CLI imports all
declarations, so they must not import boto3, pydantic or Rich. The code that does the work is in the other
modules of the package, usually starting with `run.py`, and is imported only when the command runs.

No command imports another. What they share is in `cli/session.py`, `cli/lookup/` and `cli/output/`.
"""
