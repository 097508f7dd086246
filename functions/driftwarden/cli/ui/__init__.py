"""The web pages of `driftwarden ui`. `server.py` serves them, and `guard.py` decides who may use them."""
