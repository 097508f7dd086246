"""Resolve drift: accept the live value (`accept.py`), or revert it by writing the expected value to AWS.

A revert changes production resources, so it is planned and approved first, and checked again just before it
is sent. Suppose that a template declares `DelaySeconds: 1` for a queue, and a scan finds 9:

1. Plan. `plan/` turns the difference into a plan item: `DelaySeconds` from 9 to 1. `safeguards/` refuses the
   item if it would do damage, or requires that it is selected by its own path. `write/` builds
   `SetQueueAttributes` in a dry run, which sends nothing. `permissions/` lists the IAM actions of that
   request, so that the approval gate can check whether its role has them.
2. Approve. A person confirms the plan in the terminal (`text/`), or through `driftwarden.gate`.
3. Apply. `apply/` locks the stack, reads the queue and plans it again, and stops if the plan has changed.
   Otherwise, `write/` sends the request.
4. Verify. `apply/` reads the queue until AWS returns 1.

`model/` defines the plan and the results, which these stages pass to each other.

An approver must see what is really written. The planner therefore computes a resource's whole update once,
including the values that must change with it and those that come from the snapshot. Each plan item is derived
from its part of that update (`ItemWrite`): `plan/items.py` builds its heading and fields, and
`plan/consequences.py` its warnings. The request builders send the same properties. From the live
configuration, they copy only values that are unchanged or that Driftwarden's model of the type lacks.

Terms:
    change: A plan item that restores an expected value.
    removal: A plan item that takes away a value which the template does not declare, such as an added tag.
        Removals are selected separately.
    step: All changes of one resource (`PlannedResource`).
"""
