"""Scan one resource: resolve its expected values, read it, and compare the two.

`scanner.py` runs these steps, and returns a `ComparedResource` (`result.py`):

1. Replace indirect definitions, such as a document in S3, with their values (`expansion.py`).
2. Read the resource with the package `read`. `withheld.py` describes the reads that were denied.
3. Decide which values it should have, and compare (`comparison.py`, with `current_outputs.py`,
   `inherited_tags.py` and `expected.py`). `sibling_secrets.py` masks what other resources put into its lists.
4. Check the differences that need more reads or comparisons (`rotation.py`, `foreign_policies.py`,
   `schedules.py`, `policy_copies.py`).
5. Find the children that no stack declares (`children.py`, `additions.py`).

`jobs.py` does that for many resources at once. Later steps of a scan use the other modules: `code.py` checks
the code of functions, `secret_holders.py` and `unread_secrets.py` find more to mask, `rating.py` gives a
difference its severity, `watched.py` reads the fields that only a snapshot compares, and `hashing.py`
makes values safe to store.
"""
