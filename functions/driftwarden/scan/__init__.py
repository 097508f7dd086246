"""Read live resources and compare them with the recorded state.

`sources.py` opens the source of the stacks. `stack.py` then runs these steps, with the options in
`settings.py`:

1. `read/` reads each resource from AWS.
2. `resource/` compares it with its template, and finds the children that no stack declares.
3. `snapshots/` adds the changes since earlier scans, and keeps their findings open until they have ended.
4. `evaluate/` rates the differences, applies rules and acceptances, and redacts them into findings.
5. The resources that were not read are added. The result is a `StackReport`.

`cloudtrail/` tells which resources to scan between full scans, and who changed them. `decisions.py` explains
why each value is or is not drift.
"""
