"""Generate responses for the declared resource types, and record what the readers return for them."""
