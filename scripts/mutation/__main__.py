"""Disable conditions one at a time, and list those that no test notices. Exits with 1 if there are any."""

import argparse
import os
import random
import sys
from collections.abc import Sequence
from pathlib import Path

from scripts.mutation.areas import AREAS, TESTS, list_files
from scripts.mutation.conditions import Condition, list_conditions
from scripts.mutation.runner import find_survivors


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m scripts.mutation", description=__doc__)
    parser.add_argument("--areas", nargs="+", choices=AREAS, default=list(AREAS), help="default: all")
    parser.add_argument(
        "--size", type=int, default=40, help="conditions to draw from these areas together (40)"
    )
    parser.add_argument("--seed", type=int, help="repeat an earlier sample of the same code")
    parser.add_argument("--files", nargs="+", type=Path, help="disable every condition of these files")
    parser.add_argument(
        "--tests", nargs="+", default=TESTS, help="default: the unit tests and some integration tests"
    )
    return parser.parse_args()


def draw_sample(areas: Sequence[str], size: int, seed: int | None) -> list[Condition]:
    """Return `size` random conditions of the areas, and print the seed."""
    if seed is None:
        seed = random.SystemRandom().randrange(1_000_000)
    print(f"Seed: {seed}")
    generator = random.Random(seed)  # noqa: S311 - a sample must be repeatable
    conditions = [condition for path in list_files(areas) for condition in list_conditions(path)]
    return generator.sample(conditions, min(size, len(conditions)))


def main() -> int:
    arguments = parse_arguments()
    if arguments.files:
        conditions = [condition for path in arguments.files for condition in list_conditions(path.resolve())]
    else:
        conditions = draw_sample(arguments.areas, arguments.size, arguments.seed)

    survivors = find_survivors(conditions, arguments.tests)
    for survivor in sorted(survivors, key=lambda condition: (condition.path, condition.line)):
        location = f"{os.path.relpath(survivor.path)}:{survivor.line}"
        print(f"{location}: no test fails if this is always {survivor.disabled_value}: {survivor.source}")
    print(f"The tests noticed {len(conditions) - len(survivors)} of {len(conditions)} disabled conditions.")
    return int(bool(survivors))


if __name__ == "__main__":
    sys.exit(main())
