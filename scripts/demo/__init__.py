"""The demo, and the emulator and sample stack that the tutorial uses."""
