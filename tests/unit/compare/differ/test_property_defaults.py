"""The precedence of the sources of a property's default."""

from driftwarden.core.model import ABSENT, UNKNOWN
from driftwarden.properties.rules.elements import get_property


def test_schema_supplies_the_default_of_an_undeclared_property() -> None:
    assert get_property("AWS::KMS::Key", ("KeySpec",)).get_default() == "SYMMETRIC_DEFAULT"


def test_conditional_default_needs_the_parent_and_overrides_the_description() -> None:
    prop = get_property("AWS::EC2::Volume", ("Throughput",))

    assert prop.get_default({"VolumeType": "gp3"}) == 125
    assert prop.get_default({"VolumeType": "gp2"}) is ABSENT
    assert prop.get_default() is ABSENT
    assert not prop.is_default(ABSENT)


def test_initial_value_needs_the_resource_and_overrides_the_schema() -> None:
    prop = get_property("AWS::SSM::Document", ("DocumentFormat",))

    assert prop.get_initial_value() is UNKNOWN
    assert prop.get_default() is ABSENT


def test_initial_value_keeps_an_equal_default_of_the_schema() -> None:
    assert get_property("AWS::CodePipeline::Pipeline", ("ExecutionMode",)).get_default() == "SUPERSEDED"
