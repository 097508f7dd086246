"""Detects changes to the live values that no template records, by comparing with earlier scans.

`storage/document.py` has the stored format of a snapshot.

The scanner enters through `store.py`. The command and the gate use `reader.py`, which saves nothing. Both
load the hashes of known secrets (`storage/secret_hashes.py`), and then run `diff.py` for each resource:

1. Decide what to expect (`expected_values.py`). After a deploy, take new values
   (`values/deploy_snapshots.py`), but keep the earlier values that the deploy does not explain
   (`deploys/deploy_change.py`, `deploys/absorbed.py`).
2. Compare (`read_comparison.py`) the undeclared values with the stored ones
   (`values/undeclared_comparison.py`), and the values that we cannot resolve with their hashes
   (`hidden/changes.py`, `hidden/policies.py`).
3. Set aside what a deploy changed (`side_effect_filter.py`, `deploys/side_effects.py`), or a failed one left
   (`deploys/failed_stacks.py`), what AWS is still applying (`deploys/pending.py`), and what this release
   reads for the first time (`new_reads.py`).
4. Decide whether the findings of earlier scans are still open (`open_findings/`).
5. Record what the next scan needs (`values/updates.py`, `open_findings/acceptances.py`,
   `values/correct_values.py`, `values/edit_defaults.py`).

Steps 1 to 4 only find the signal of a deploy. `origin.py` decides whether that explains a changed value.

Each folder imports only those below it:

    deploys/        Finds the signal that a deploy, or a failed one, set a value.
    hidden/         Compares hashes where a declared value is hidden, as by a NoEcho parameter.
    open_findings/  Decides whether earlier findings and acceptances have ended.
    values/         Selects, compares and updates the values that a snapshot keeps.
    storage/        Defines the stored snapshot, and reads and writes it with its hash key.
"""
