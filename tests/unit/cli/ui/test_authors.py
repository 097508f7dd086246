"""The search for an author finds whole names."""

import pytest

from driftwarden.cli.lookup.authors import format_author_search, has_author

SSO = "ann@example.com (role AWSReservedSSO_Admin_0123456789abcdef)"


@pytest.mark.parametrize(
    ("authors", "search"),
    [
        ([SSO, "ann@example.com (role Viewer)"], "by:ann@example.com"),
        (["bob (role Admin) or role Release"], "by:bob by:Release"),
        (["Identity Center user 94f8-11"], "by:94f8-11"),
        (["job (federated by eve)"], "by:job"),
    ],
)
def test_link_searches_for_the_person(authors: list[str], search: str) -> None:
    assert format_author_search(authors) == search


@pytest.mark.parametrize(
    ("name", "author", "is_match"),
    [
        ("ann@example.com", SSO, True),
        ("ann", SSO, True),
        ("admin", SSO, True),
        ("awsreservedsso_admin_0123456789abcdef", SSO, True),
        ("deploy", "job (role 111122223333/Deploy)", True),
        ("bob", "ann or bob", True),
        ("ann", "joanna", False),
        ("ann", "anna", False),
        ("ann@example.org", SSO, False),
        ("", "", False),
    ],
)
def test_only_a_whole_name_matches(name: str, author: str, is_match: bool) -> None:
    assert has_author({name}, [author]) == is_match
