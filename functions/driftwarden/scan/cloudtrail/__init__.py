"""Read CloudTrail events, to find which resources changed and who changed them."""
