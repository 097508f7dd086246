"""Checks that stop a revert from causing damage.

Restoring the template's value is not always safe. A check either refuses the write, or attaches a
`Safeguard`, which means that the value is reverted only if the user selects it by its own path. For example,
a redrive policy that refers to a deleted queue is refused. Removing a `Deny` statement gets a safeguard,
because someone may have added the statement to contain an incident.
"""
