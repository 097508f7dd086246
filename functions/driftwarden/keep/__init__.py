"""Write manual edits into a template. Start at `patch.py`. Nothing here writes to AWS."""
