"""Detects the edits that a template cannot reveal, by comparing each scan with what earlier scans saw.

A template declares only some of a resource's settings. Suppose that it omits a queue's `MaximumMessageSize`,
and Alice lowers that size in the console. The template says nothing about the size, so the reliable way to
notice her edit is to remember the earlier value. A *snapshot* is that memory: one JSON object per stack in
S3, with the undeclared live values of each resource. If a value is declared but *unknown* to us, as with a
`NoEcho` parameter, the snapshot has a hash of the live value. Secrets are stored only as keyed hashes
(HMACs).

Comparing two reads is easy. Most of this package deals with two harder questions.

Who changed the value? A stack update or AWS itself can also change an undeclared value, and that is not
drift. Driftwarden then *adopts* the new value: it stores it as the expected value, without an alert. But
adopting everything after each stack update would also adopt Alice's edit. So each module here only looks for
an indication that a stack update set a value (a `DeploySignal`), and `origin.py` alone decides whether that
indication is strong enough. Read that module first.

Was an earlier finding really fixed? A difference also disappears when the expected value becomes unknown, or
when the snapshot is lost. So each finding stores hashes of its live value and of its template (its
`Evidence`), and stays open until a scan can tell from them why the difference is gone.

Stacks that cdkd deploys add a complication. After each stack update, cdkd records the live values in its
state file. We call that record cdkd's *capture*, and use it as the expected values. But it also records any
edit that is live at the time. We call such an edit *absorbed*, and the snapshot keeps the earlier value so
that it is still reported.

Start at `reconcile.py`, which takes a stack's results and its *memory*: its snapshot and earlier findings.
Scheduled scans load and save that with `store.py`. The CLI and the approval gate load it with `reader.py`,
and save nothing. `memory.py` and `live.py` connect `reconcile` to AWS. It runs `diff.py` for each resource:

1. Decide which values to expect (`expected_values.py`). After a stack update, start from the new live values
   (`values/deploy_snapshots.py`), but keep the earlier values whose change the update does not explain
   (`deploys/deploy_change.py`, `deploys/absorbed.py`).
2. Compare (`read_comparison.py`) the undeclared values with the stored values
   (`values/undeclared_comparison.py`), and the unknown values with their hashes (`unknown/changes.py`,
   `unknown/policies.py`).
3. Set aside the changes that are not edits: values that a stack update changed indirectly
   (`side_effect_filter.py`), that a failed update left behind (`deploys/failed_stacks.py`), that AWS is still
   applying (`deploys/pending.py`), or that this release of Driftwarden reads for the first time
   (`new_reads.py`).
4. Decide whether the findings of earlier scans are still open (`open_findings/`).
5. Record what the next scan needs (`values/updates.py`, `open_findings/acceptances.py`,
   `values/correct_values.py`, `values/edit_defaults.py`).

A scan without a snapshot takes only the steps in `without_snapshot.py`.

Each folder imports only those below it. In names, "deploy" means a stack update.

    deploys/        Looks for indications that a stack update, even a failed one, set a value.
    unknown/        Compares hashes where a declared value is unknown.
    open_findings/  Decides whether earlier findings can close, and whether acceptances still apply.
    values/         Selects, compares and updates the values that a snapshot keeps.
    storage/        Defines the stored format (`document.py`), and reads and writes it with its HMAC key.
"""
