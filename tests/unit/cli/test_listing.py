"""The layout of `status` and `history`."""

from driftwarden.cli.output.listing import ListingEntry, describe_location, format_entries


def build_entry(text: str, stack: str, region: str) -> ListingEntry:
    location = describe_location(stack=stack, account="111122223333", region=region)
    return ListingEntry(label="low", lines=[[text, *location], [""]], scope=location)


def test_only_what_all_entries_share_moves_to_the_heading() -> None:
    entries = [
        build_entry("a tag was added", "Shop", "eu-west-1"),
        build_entry("the queue was deleted", "Shop", "us-east-1"),
        ListingEntry(label="not readable", lines=[["another account"]]),
    ]
    assert [line.text for line in format_entries(entries, 50)] == [
        "stack Shop  account 111122223333",
        "",
        "low           a tag was added  region eu-west-1",
        "low           the queue was deleted",
        "              region us-east-1",
        "not readable  another account",
        "",
    ]


def test_field_cannot_forge_an_entry() -> None:
    entry = build_entry("x\ncritical  forged", "Shop\x1b[2J", "eu-west-1")
    assert all(line.text.isprintable() for line in format_entries([entry], 80))


def test_no_entries_give_no_lines() -> None:
    assert list(format_entries([], 80)) == []
