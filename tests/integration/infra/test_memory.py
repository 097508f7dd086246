"""The memory of the functions, by what is watched and by the account's Lambda quotas."""

from collections.abc import Callable
from pathlib import Path

import pytest

from driftwarden.core.errors import ConfigurationError
from driftwarden_cdk.config.memory import MemorySizes, choose_memory_sizes
from driftwarden_cdk.config.models import load_config
from scripts.synthesis import SynthesizedApp, synthesize

LISTED = '[[stacks]]\nname = "Shop"\nregion = "eu-west-1"\nsource = "cdkd"\n'
ONE_ACCOUNT = '[[fleets]]\nname = "all"\n'
ORGANIZATION = f'{ONE_ACCOUNT}organization_id = "o-abcdefghij"\n'
ROLES = [f"arn:aws:iam::{number:012}:role/driftwarden-reader" for number in range(1, 12)]


@pytest.mark.parametrize(
    ("tables", "memory_size", "quotas", "gate", "fleet_wide"),
    [
        (LISTED, 512, "standard", 1769, 512),
        (ONE_ACCOUNT, 512, "standard", 1769, 1024),
        (f"{ONE_ACCOUNT}role_arns = {ROLES[:10]}\n", 512, "standard", 1769, 1024),
        (f"{ONE_ACCOUNT}role_arns = {ROLES}\n", 512, "standard", 1769, 1769),
        (ORGANIZATION, 512, "standard", 1769, 1769),
        (ORGANIZATION, 512, "reduced", 512, 512),
        (ORGANIZATION, 512, None, 512, 512),
        (ORGANIZATION, 640, "reduced", 1769, 1769),
        (ONE_ACCOUNT, 1536, None, 1769, 1536),
        (ORGANIZATION, 3008, "standard", 3008, 3008),
    ],
)
def test_sizes(
    write_config: Callable[[str], Path],
    *,
    tables: str,
    memory_size: int,
    quotas: str | None,
    gate: int,
    fleet_wide: int,
) -> None:
    config = load_config(write_config(f"{tables}[defaults]\nmemory_size = {memory_size}"))
    assert choose_memory_sizes(config, quotas) == MemorySizes(gate=gate, fleet_wide=fleet_wide)


def test_misspelled_quotas_are_refused(write_config: Callable[[str], Path]) -> None:
    with pytest.raises(ConfigurationError, match="lambda-quotas=normal: expected standard or reduced"):
        choose_memory_sizes(load_config(write_config(LISTED)), "normal")


def test_template_deploys_in_a_new_account_unless_its_quotas_are_known(example: SynthesizedApp) -> None:
    functions = example.find_resources("AWS::Lambda::Function").values()
    assert {function["MemorySize"] for function in functions} == {512}


def test_only_the_gate_gets_more_for_listed_stacks(large_deployment: SynthesizedApp) -> None:
    functions = large_deployment.find_resources("AWS::Lambda::Function").values()
    larger = {item["Handler"]: item["MemorySize"] for item in functions if item["MemorySize"] != 512}
    gate = ("plan_revert", "request_approval", "record_decision", "execute_revert")
    assert larger == {f"{name}.handler.handler": 1769 for name in gate}


def test_change_watcher_gets_the_memory_of_its_fleet(
    write_config: Callable[[str], Path], tmp_path: Path
) -> None:
    """It loads the resource index of each of the fleet's stacks."""
    synthesize(write_config(ONE_ACCOUNT), tmp_path / "out", lambda_quotas="standard")
    functions = SynthesizedApp(tmp_path / "out").find_resources("AWS::Lambda::Function").values()
    sizes = {item["Handler"].partition(".")[0]: item["MemorySize"] for item in functions}
    assert (sizes["process_change_events"], sizes["coordinate_fleet"], sizes["scan_stack"]) == (
        1024,
        1024,
        512,
    )
