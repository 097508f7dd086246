"""Which differences between two reads count as side effects of a write."""

import pytest

from driftwarden.core.model import Properties
from driftwarden.remediation.write.scope import find_side_effects
from tests.support.scanners import make_record, make_scanner


@pytest.mark.parametrize(
    ("before", "after", "count"),
    [
        ({}, {"AuthorizerId": "", "AuthorizationScopes": []}, 0),
        ({}, {"AuthorizerId": "b2"}, 1),
        ({"AuthorizerId": "a1"}, {"AuthorizerId": ""}, 1),
    ],
)
def test_empty_value_is_a_side_effect_only_in_place_of_a_value(
    before: Properties, after: Properties, count: int
) -> None:
    record = make_record("ApiGatewayV2::Route", {"AuthorizerId": "a1", "AuthorizationScopes": ["read"]})
    assert (
        len(find_side_effects(record, make_scanner(record, (), "drift").context, before, after, ())) == count
    )
