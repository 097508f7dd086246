"""Read live resources and compare them with the recorded state."""
