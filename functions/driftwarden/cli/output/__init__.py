"""Terminal output. `console.py` redacts and prints it, and the other modules lay it out."""
