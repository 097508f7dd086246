"""`make demo-ui`: `account.py` fills the emulator, and `__main__.py` runs `driftwarden ui` against it."""
