"""Write manual edits into a template, so that the next deploy keeps them. Nothing here writes to AWS.

"The file" is the user's template, which can differ from the deployed one. Several stacks can be deployed from
one file, so a patch must be correct for all of them. An edit that cannot be written safely gets a `Refusal`.

Start at `report.py`, which has the entry points, and then read `patch.py`. The `predeploy` package also uses
the modules that compare declarations and give advice.
"""
