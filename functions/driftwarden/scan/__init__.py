"""Runs the scan of a stack, from its state to its report.

`sources.py` opens the source of the stacks. `stack.py` then runs these steps, with the options in
`settings.py`:

1. The package `read` reads each resource from AWS.
2. `resource/` compares it with its template, and finds the children that no stack declares.
3. `snapshots/` adds the changes since earlier scans, and keeps their findings open until they have ended.
4. `evaluate/` rates the differences, applies rules and acceptances, and redacts them into findings.
5. The resources that were not read are added. The result is a `StackReport`.

`decisions.py` explains why each value is or is not drift.

A deploy can turn a live value into a secret, so each read needs a guard against one. Snapshot comparisons,
costly reads and the attachments of unmanaged resources run inside `BatchScan`, before its check for a deploy.
`Fn::GetAtt` values are read earlier, with the state. Add any other read of a live value to this list, with
its guard:

- The dry runs of `plan_stack`: `StackScanDetails.confirm_current` refuses the plan if a deploy is running or
  has replaced the state. The executor then scans once more. The gate's verification shows no text of a dry
  run.
- A revert, before and after its write: Unless `RevertWorker` confirms that no deploy ran, its result has only
  the plan's paths: no live value, and no error text from AWS.
- `rescan_resource` in `drift --accept`, and after a revert of unsettled properties: It only confirms an
  earlier value. Nothing that it reads is shown or stored.
- `remediation/safeguards/` and `scan_stack/inputs.py`: They keep only a yes or no, such as whether a resource
  exists.
- `unmanaged/ownership.py`: It reads only the id of a security group.
- `scan/resource/secret_holders.py`: It only adds secrets to the redactor, and discards its findings.
- `driftwarden.read_back`: None. This library function returns unredacted values to its caller.
"""
