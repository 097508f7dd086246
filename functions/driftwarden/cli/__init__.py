"""The `driftwarden` CLI, built on the same core functions as the Lambda handlers.

- `start.py`, `main.py` and `program.py` parse the command line, run a command and report its errors.
- `commands/` has one module or package for each command.
- `options.py` and `help.py` have the parts from which the commands are declared.
- `session.py` creates the AWS clients and the output of a command.
- `responses/` proposes and applies acceptances and ignore rules, and starts scans.
- `lookup/` finds the stacks, resources and findings that a command line names.
- `output/` redacts and prints the results.
- `ui/` has the server of `driftwarden ui`. Its views and templates are in `pages`.
"""
