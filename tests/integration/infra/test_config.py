"""Configuration file validation and error messages."""

from collections.abc import Callable
from pathlib import Path

import pytest

from driftwarden.core.errors import ConfigurationError
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.fleet.discovery.definition import build_fleet_sources
from driftwarden_cdk.config.models import load_config
from driftwarden_cdk.config.review import iter_warnings, reject_placeholders
from tests.support.paths import ROOT

ConfigWriter = Callable[[str], Path]

SHOP = '[[stacks]]\nsource = "cdkd"\nname = "Shop"\nregion = "eu-central-1"\n'
WITHOUT_SOURCE = '[[stacks]]\nname = "Shop"\nregion = "eu-central-1"\n'
ORGANIZATION = '[[fleets]]\nname = "all"\norganization_id = "o-abcdefghij"\n'
READER = 'role_arn = "arn:aws:iam::444455556666:role/reader"\n'


def test_the_committed_example_is_valid() -> None:
    example = ROOT / "infra" / "examples/all-settings.toml"
    assert [stack.name for stack in load_config(example).stacks] == ["Shop", "Billing", "Partner"]


@pytest.mark.parametrize(
    ("key", "expected"),
    [
        ("Application", {"Application": "shop"}),
        ("application", {"application": "shop"}),
        ("App", {"App": "shop", "application": "driftwarden"}),
    ],
)
def test_own_tag_yields_to_the_same_key_in_any_case(
    write_config: ConfigWriter, key: str, expected: dict[str, str]
) -> None:
    config = load_config(write_config(f'[defaults]\ntags = {{ {key} = "shop" }}\n{SHOP}'))
    assert config.defaults.resource_tags == expected


def test_fleet_example_selects_stacks_and_owners() -> None:
    _, shops, _ = load_config(ROOT / "infra" / "examples/fleets.toml").fleets
    source, *others = build_fleet_sources(shops.discovery_settings)
    assert (len(others), source.get_owner("Billing")) == (3, "team-payments")  # two accounts, two sources
    assert source.includes(StackRef("Shop-web", "eu-west-1", SourceKind.CDKD))
    assert not source.includes(StackRef("Shop-web", "us-east-1", SourceKind.CDKD))


@pytest.mark.parametrize("name", ["watched-stacks.example", "examples/hundreds-of-stacks"])
def test_size_examples_are_valid(name: str) -> None:
    assert load_config(ROOT / "infra" / f"{name}.toml").stacks


def test_stack_requires_only_name_region_and_source(write_config: ConfigWriter) -> None:
    config = load_config(write_config(SHOP))
    assert config.defaults.state_prefix == "cdkd"
    assert config.stacks[0].undeclared == "drift"


@pytest.mark.parametrize(
    ("text", "line", "expected"),
    [
        (SHOP + 'schedul = "rate(1 hour)"\n', 5, "schedul in entry 1 of stacks: no such setting"),
        (
            SHOP + "\n" + SHOP.replace("eu-central-1", "Frankfurt"),
            9,
            "region in entry 2 of stacks: invalid value",
        ),
        ('[[stacks]]\nsource = "cdkd"\nname = "Shop"\n', 1, "region in entry 1 of stacks: must be set"),
        ('[defaults]\nschedule = "hourly"\n\n' + SHOP, 2, "defaults.schedule: invalid value"),
        ("[defaults]\nreport_retention_days = 0\n" + SHOP, 2, "defaults.report_retention_days"),
        (
            SHOP + 'secrets = [\n  "db-password",\n]\n',
            5,
            "entry 1 of secrets in entry 1 of stacks: invalid value",
        ),
        (
            SHOP + 'extra_read_actions = ["s3:PutObject"]\n',
            5,
            "entry 1 of extra_read_actions in entry 1 of stacks",
        ),
        (
            SHOP + 'extra_read_actions = ["s3:Get*"]\n',
            5,
            "entry 1 of extra_read_actions in entry 1 of stacks",
        ),
        (SHOP.replace("eu-central-1", "eu-centrall-1"), 4, "AWS has no region eu-centrall-1; did you mean"),
        (SHOP + 'timezone = "Europe/Berlim"\n', 5, "Europe/Berlim is not an IANA time zone; did"),
        (SHOP + 'schedule = "rate(0 hours)"\n', 5, "schedule in entry 1 of stacks: write rate(5 minutes)"),
        (
            SHOP + 'schedule = "cron(0 25 * * ? *)"\n',
            5,
            "schedule in entry 1 of stacks: Invalid hour value '25'",
        ),
        (
            '[defaults]\nfour_eyes = false\napprovers = ["arn:aws:iam::111122223333:user/ann"]\n' + SHOP,
            1,
            "approvers: not used with four_eyes = false",
        ),
        (
            "[defaults]\nfour_eyes = false\napprovals = 2\n" + SHOP,
            1,
            "approvals: not used with four_eyes",
        ),
        ('[defaults]\ntags = { team = "" }\n' + SHOP, 2, "1 to 256"),
        ('[defaults]\ntags = { team = "a", Team = "b" }\n' + SHOP, 2, "team and Team differ only in case"),
        ("[defaults]\napprovals = 0\n" + SHOP, 2, "defaults.approvals"),
        ('[defaults]\napproval_timeout = "90d"\n' + SHOP, 2, "89d is the maximum"),
        (
            '[[fleets]]\nname = "all"\nexclude = ["Old"]\n',
            3,
            "exclude in entry 1 of fleets: this setting was removed",
        ),
        (SHOP + 'role_arn = "reader"\n', 5, "expected a role ARN"),
        (SHOP + 'resource_types = ["AWS::SQS::Queu"]\n', 5, "did you mean AWS::SQS::Queue"),
        (SHOP + 'resource_types = ["s3::bucket"]\n', 5, "did you mean AWS::S3::Bucket"),
        ('[defaults]\nstate_bucket = "hub"\n' + SHOP + READER, 1, "state_bucket: not used with role_arn"),
        (SHOP + SHOP, 1, "stack Shop in eu-central-1 is listed twice"),
        (2 * (SHOP + READER), 1, "stack Shop in eu-central-1 of account 444455556666 is listed twice"),
        (ORGANIZATION + "revert = true\n", 1, "revert: needs revert_units"),
        (ORGANIZATION + 'revert_units = ["r-abcd"]\n', 1, "revert_units: not used without revert = true"),
        (ORGANIZATION + 'revert_sources = ["cdkd"]\n', 1, "revert_sources: not used without revert = true"),
        (
            '[[fleets]]\nname = "a"\nsource = "cdkd"\nrevert = true\nrevert_sources = ["cloudformation"]\n',
            1,
            "revert_sources: the fleet scans only cdkd stacks",
        ),
        (SHOP + 'name = "Shop"\n', 5, "not valid TOML"),
        (
            '[defaults]\nstate_prefix = "cdkd"\n',
            1,
            "stacks: add at least one [[stacks]] or [[fleets]] table",
        ),
    ],
)
def test_error_names_file_line_and_key(
    write_config: ConfigWriter, text: str, line: int, expected: str
) -> None:
    path = write_config(text)
    with pytest.raises(ConfigurationError) as raised:
        load_config(path)
    message = str(raised.value)
    assert expected in message
    assert f"{path}:{line}" in message or f"line {line}" in message


def test_same_stack_name_allowed_in_two_accounts(write_config: ConfigWriter) -> None:
    local, remote = load_config(write_config(SHOP + SHOP + READER)).stacks
    assert local.identity == ("", "eu-central-1", "Shop")
    assert remote.identity == ("444455556666", "eu-central-1", "Shop")


def test_reports_all_errors(write_config: ConfigWriter) -> None:
    path = write_config(
        '[defaults]\ntimezone = "+2"\n[[stacks]]\nsource = "cdkd"\nname = "1"\nregion = "eu-central-1"\n'
    )
    with pytest.raises(ConfigurationError) as raised:
        load_config(path)
    assert [line.split(": ")[0] for line in raised.value.lines] == [f"{path}:2", f"{path}:5"]


def test_missing_file_error_points_to_init(tmp_path: Path) -> None:
    with pytest.raises(ConfigurationError, match="Run `driftwarden init`"):
        load_config(tmp_path / "none.toml")


def test_scanner_role_settings_conflict_with_role_arn(write_config: ConfigWriter) -> None:
    path = write_config(SHOP + READER + 'resource_types = ["AWS::SQS::Queue"]\n')
    with pytest.raises(ConfigurationError, match="resource_types: not used with role_arn"):
        load_config(path)


FLEET = '[[fleets]]\nname = "all"\n'


@pytest.mark.parametrize(
    ("key", "table"),
    [
        ("chat in entry 1 of stacks", SHOP),
        ("chat in entry 1 of fleets", FLEET),
        ("defaults.chat", f"{SHOP}[defaults]\n"),
    ],
)
def test_unknown_setting_is_an_error_at_its_line(write_config: ConfigWriter, key: str, table: str) -> None:
    with pytest.raises(ConfigurationError, match=f":{len(table.splitlines()) + 1}: {key}: "):
        load_config(write_config(f"{table}chat = true\n"))


def test_several_regions_in_one_value_are_refused(write_config: ConfigWriter) -> None:
    with pytest.raises(ConfigurationError, match="one region or pattern"):
        load_config(write_config(f'{FLEET}regions = ["eu-west-1,us-east-1"]'))


def test_each_unknown_setting_of_a_table_is_named(write_config: ConfigWriter) -> None:
    with pytest.raises(ConfigurationError) as raised:
        load_config(write_config(f"{SHOP}chat = true\nattribution = true\n"))
    assert [line.split(": ")[1] for line in raised.value.lines] == [
        "chat in entry 1 of stacks",
        "attribution in entry 1 of stacks",
    ]


def test_placeholders_are_named_by_setting(write_config: ConfigWriter) -> None:
    subscribers = '[defaults]\nalert_subscriptions = ["ops@my-example.com", "ops@example.com"]\n'
    with pytest.raises(ConfigurationError) as raised:
        reject_placeholders(load_config(write_config(subscribers + SHOP + READER)))
    keys = [line.partition(":")[0] for line in raised.value.lines]
    assert keys == ["entry 2 of defaults.alert_subscriptions", "role_arn in entry 1 of stacks"]


def test_missing_subscriber_is_a_warning(write_config: ConfigWriter) -> None:
    (warning,) = iter_warnings(load_config(write_config(SHOP)))
    assert "alert_subscriptions" in warning
    subscribed = write_config('[defaults]\nalert_subscriptions = ["ops@example.com"]\n' + SHOP)
    assert not list(iter_warnings(load_config(subscribed)))


def test_member_accounts_do_not_inherit_the_hub_bucket(write_config: ConfigWriter) -> None:
    fleet = '[[fleets]]\nname = "a"\nrole_arns = ["arn:aws:iam::444455556666:role/reader"]\n'
    config = load_config(write_config('[defaults]\nstate_bucket = "hub"\n' + fleet + SHOP + SHOP + READER))
    assert [table.state_bucket for table in (*config.fleets, *config.stacks)] == [None, "hub", None]


@pytest.mark.parametrize(
    "name", ["Driftwarden", "Driftwarden-scanners-3", "Driftwarden-fleets", "driftwarden-member"]
)
def test_own_stacks_can_be_watched_but_not_reverted(write_config: Callable[[str], Path], name: str) -> None:
    table = f'[[stacks]]\nname = "{name}"\nregion = "us-east-1"\nsource = "cloudformation"\n'
    assert load_config(write_config(table)).stacks[0].source == "cloudformation"
    with pytest.raises(ConfigurationError, match="never reverts itself"):
        load_config(write_config(f"{table}revert = true"))


KEY = "arn:aws:kms:eu-central-1:111122223333:key/state"


@pytest.mark.parametrize(
    ("defaults", "table", "expected"),
    [
        ("", FLEET, {"revert": False, "source": None}),
        (
            'source = "cloudformation"\nrevert = true',
            WITHOUT_SOURCE,
            {"source": "cloudformation", "revert": True},
        ),
        (
            'security_hub = true\ntimezone = "CET"',
            FLEET + 'timezone = "UTC"',
            {"security_hub": True, "timezone": "UTC"},
        ),
        (
            'source = "cloudformation"\nrevert = true',
            WITHOUT_SOURCE.replace("Shop", "Driftwarden"),
            {"revert": False},
        ),
        (
            f'state_bucket = "states"\nstate_kms_key_arn = "{KEY}"\nasset_buckets = ["code"]',
            SHOP + READER + FLEET,
            {"state_bucket": None, "state_kms_key_arn": None, "asset_buckets": []},
        ),
        (
            "revert = true",
            SHOP
            + 'extra_write_actions = ["iam:PassRole"]\npass_roles = ["arn:aws:iam::111122223333:role/a"]',
            {"extra_write_actions": ["iam:PassRole"]},
        ),
        (
            'extra_write_actions = ["iam:PassRole"]\npass_roles_to = ["lambda.amazonaws.com"]',
            SHOP,
            {"extra_write_actions": [], "pass_roles_to": []},
        ),
    ],
)
def test_table_inherits_the_defaults_that_apply_to_it(
    write_config: ConfigWriter, defaults: str, table: str, expected: dict[str, object]
) -> None:
    loaded = load_config(write_config(f"[defaults]\n{defaults}\n{table}")).tables[0]
    assert loaded.model_dump(include={*expected}) == expected


def test_listed_stacks_and_fleets_with_a_source_take_precedence(write_config: ConfigWriter) -> None:
    templates = '[[fleets]]\nname = "templates"\nsource = "cloudformation"\n'
    config = load_config(write_config(SHOP + FLEET + templates))
    assert [config.build_precedence_settings(fleet) for fleet in config.fleets] == [
        {
            "listedStacks": ["/eu-central-1/Shop"],
            "precedingFleets": [{"name": "templates", "source": "cloudformation"}],
        },
        {"listedStacks": ["/eu-central-1/Shop"], "precedingFleets": []},
    ]


def test_stack_name_can_allow_reverts_in_several_accounts(write_config: ConfigWriter) -> None:
    member = SHOP + READER + 'revert_role_arn = "arn:aws:iam::444455556666:role/writer"\n'
    config = load_config(write_config("[defaults]\nrevert = true\n" + SHOP + member))
    assert [stack.revert for stack in config.stacks] == [True, True]


def test_revert_is_rejected_for_a_stack_that_a_tool_manages(write_config: ConfigWriter) -> None:
    stack = (
        WITHOUT_SOURCE.replace("Shop", "eksctl-shop-cluster") + 'source = "cloudformation"\nrevert = true\n'
    )
    with pytest.raises(ConfigurationError, match="managed by eksctl"):
        load_config(write_config(stack))


def test_default_revert_skips_protected_stacks_and_organizations(write_config: ConfigWriter) -> None:
    toolkit = WITHOUT_SOURCE.replace("Shop", "CDKToolkit") + 'source = "cloudformation"\n'
    config = load_config(write_config("[defaults]\nrevert = true\n" + toolkit + ORGANIZATION))
    assert not config.allows_reverts


def test_listed_stack_without_a_source_gets_the_line_to_add(write_config: ConfigWriter) -> None:
    table = WITHOUT_SOURCE
    with pytest.raises(
        ConfigurationError, match=r':1: .*Shop.*`source = "cloudformation"`.*`source = "cdkd"`'
    ):
        load_config(write_config(table))
    for source in ("cdkd", "cloudformation"):
        assert load_config(write_config(f'{table}source = "{source}"')).stacks[0].source == source
        assert (
            load_config(write_config(f'[defaults]\nsource = "{source}"\n{table}')).stacks[0].source == source
        )


def test_old_file_gets_the_replacement_of_each_removed_setting(tmp_path: Path) -> None:
    path = tmp_path / "watched-stacks.toml"
    path.write_text(
        '[defaults]\nmetrics = "deployment"\nchat = true\n'
        '[[stacks]]\nname = "Shop"\nregion = "us-east-1"\nstate_key = "arn"\n'
        '[[fleets]]\nname = "all"\nexclude = ["Test*"]\nscans_at_once = 5\n'
    )
    with pytest.raises(ConfigurationError) as raised:
        load_config(path)
    for line, replacement in {
        2: 'Write "stack" or "none"',
        3: "every deployment has the chat topic",
        7: "`state_kms_key_arn`",
        10: "[[exclude]] table",
        11: "`max_concurrency`",
    }.items():
        (message,) = (text for text in str(raised.value).splitlines() if f"{path}:{line}:" in text)
        assert replacement in message
