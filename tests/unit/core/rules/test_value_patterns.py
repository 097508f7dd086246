"""Which scalars the `value` of a rule matches."""

import pytest

from driftwarden.core.rules.value_patterns import matches_scalar


@pytest.mark.parametrize(("pattern", "value"), [(9, 9.0), (9.0, 9), ("9", 9.0), (9, "9.0"), (10**16, 1e16)])
def test_a_number_matches_its_other_spellings(pattern, value):
    assert matches_scalar(pattern, value)


@pytest.mark.parametrize(
    ("pattern", "value"), [(9, 9.5), (1, True), (7, "007"), ("1.1", "1.10"), (2**53 + 1, float(2**53))]
)
def test_other_values_do_not_match(pattern, value):
    assert not matches_scalar(pattern, value)
