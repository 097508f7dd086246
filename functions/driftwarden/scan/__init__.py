"""Runs the scan of a stack, from its state to its report.

`sources.py` opens the source of the stacks. `stack.py` then runs these steps, with the options in
`settings.py`:

1. The package `read` reads each resource from AWS.
2. `resource/` compares it with its template, and finds the children that no stack declares.
3. `snapshots/` reconciles that with the stack's memory, which was loaded before the reads. It adds the
   changes since earlier scans, and keeps their findings open until they have ended.
4. `evaluate/` rates the differences, applies rules and acceptances, and redacts them into findings.
5. The resources that were not read are added. The result is a `StackReport`.

`resource/result.py` has the result of steps 2, 3 and 4 for one resource. `decisions.py` explains why each
value is or is not drift.

A deploy can turn a live value into a secret. `BatchScan` guards its own reads against one. Code that reads a
live value elsewhere must either check for a deploy afterwards, or neither show nor store the value.
"""
