"""The local AWS emulator, and the stacks that the demo and the end-to-end tests deploy to it."""
