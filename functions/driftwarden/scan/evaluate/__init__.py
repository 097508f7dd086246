"""Turn differences into findings: rate them, apply rules and acceptances, and redact them."""
