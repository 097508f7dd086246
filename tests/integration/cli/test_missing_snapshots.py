"""`drift` on stacks that the deployment has not scanned."""

from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.memory.fixtures import memory_environment
from tests.support.memory.shops import STACKS, Shops, new_fleet

__all__ = ["memory_environment", "new_fleet"]


DRIFT = ("drift", "--all", "--source", "cloudformation")


def list_notes(*options: str) -> list[str]:
    return [
        line for line in invoke_cli_without_capsys(*DRIFT, *options).err.splitlines() if "snapshot" in line
    ]


def test_one_note_names_the_stacks_and_the_consequence(new_fleet: Shops) -> None:
    (note,) = list_notes()
    names = ", ".join(f"{name} (us-east-1)" for name in STACKS)
    assert note.startswith(f"There is no snapshot of {names} in s3://reports, or you may not read it.")
    assert "Without a snapshot" in note


def test_only_verbose_names_more_than_ten_stacks(new_fleet: Shops) -> None:
    new_fleet.deploy(*(f"Till{number}" for number in range(6)))
    assert "Till3 (us-east-1) and 2 more in" in list_notes()[0]
    assert "Till5 (us-east-1) in" in list_notes("--verbose")[0]


def test_watched_stacks_need_no_note_but_a_corrupt_snapshot_is_a_warning(new_fleet: Shops) -> None:
    new_fleet.run()
    assert list_notes() == []

    objects = new_fleet.account.objects
    for key in [key for key in objects if key.startswith("snapshots/") and "Shop3" in key]:
        objects[key] = b"{"
    assert list_notes()[0].startswith("warning: there is no snapshot of stack Shop3 (us-east-1)")
