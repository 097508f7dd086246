"""Looks for indications that a stack update, even a failed or unfinished one, set a changed value.

For example, an update raises a timeout from 30 to 60 and fails halfway. The live 30 differs from the
template, but nobody edited it. The modules here name each such indication as a `DeploySignal`, and
`snapshots/origin.py` decides whether it is strong enough to explain the value. Start at `deploy_change.py`,
which handles an ordinary, successful update.
"""
