"""Deploy and edit the sample CloudFormation stack of `orders_app.py`."""

from typing import Final

from scripts.emulator.deployment import run_cdk
from scripts.emulator.server import ROOT, Emulator

ORDERS: Final = "Orders"
PARTNER_SECRET: Final = "quiet heron over the marsh"
"""Recognizable as a secret only because it is the value of a NoEcho parameter."""


def deploy_orders(emulator: Emulator, release: int = 1) -> None:
    """Run `cdk deploy` in a bootstrapped account."""
    run_cdk(
        emulator,
        "deploy",
        "--app=python -m scripts.emulator.orders_app",
        f"--context=release={release}",
        f"--parameters=Partner={PARTNER_SECRET}",
        f"--output={emulator.folder / 'orders.out'}",
        "--require-approval=never",
        "--no-notices",
        directory=ROOT,
    )


def get_variables(emulator: Emulator) -> dict[str, str]:
    """Return the live environment variables of the worker."""
    function = emulator.client("lambda").get_function_configuration(FunctionName="order-worker")
    return dict(function["Environment"]["Variables"])


def set_variables(emulator: Emulator, **variables: str) -> None:
    """Change environment variables of the worker outside CloudFormation."""
    emulator.client("lambda").update_function_configuration(
        FunctionName="order-worker", Environment={"Variables": get_variables(emulator) | variables}
    )
