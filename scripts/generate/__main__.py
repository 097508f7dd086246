"""Run the generators: `python -m scripts.generate`."""

from scripts.generate.command import main

if __name__ == "__main__":
    main()
