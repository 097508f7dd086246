"""Taking only some elements of a list or map from the desired properties."""

from driftwarden.remediation.write.scope import limit_to_paths

FUNCTION = "AWS::Lambda::Function"


def build_tags(**values):
    return {"Tags": [{"Key": key, "Value": value} for key, value in values.items()]}


def test_one_write_changes_restores_and_removes_tags_and_leaves_the_others():
    live = build_tags(team="edited", added="1", kept="edited", also_added="2")
    desired = build_tags(team="shop", kept="declared", deleted="3")
    paths = [("Tags", key) for key in ("added", "team", "deleted", "unknown")]
    expected = build_tags(team="shop", kept="edited", also_added="2", deleted="3")
    assert limit_to_paths(FUNCTION, live, desired, paths) == expected
    assert live == build_tags(team="edited", added="1", kept="edited", also_added="2")


def test_removal_works_for_tags_in_a_map_and_creates_no_list():
    paths = [("Tags", "added")]
    assert limit_to_paths(FUNCTION, {"Tags": {"added": "1", "team": "a"}}, {}, paths) == {
        "Tags": {"team": "a"}
    }
    assert limit_to_paths(FUNCTION, {}, {}, paths) == {}
