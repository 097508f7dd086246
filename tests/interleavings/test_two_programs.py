"""Two programs on one stack, interleaved at every AWS request."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from itertools import count
from typing import Any, TypeAlias

import pytest

from tests.interleavings.conftest import MakeShop, Shop
from tests.interleavings.steps import Program

Start: TypeAlias = Callable[[Shop], Program]

REVERT = ("drift", "Shop", "--revert", "--yes", "--concurrency", "1")
ACCEPT = ("drift", "Shop", "--accept", "--yes")


def scan(shop: Shop) -> Program:
    return shop.command("drift", "Shop")


def revert(shop: Shop) -> Program:
    return shop.command(*REVERT)


def accept(shop: Shop) -> Program:
    return shop.command(*ACCEPT)


def deploy(shop: Shop) -> Program:
    return shop.deploy(90)


def interrupted(
    make: MakeShop, first: Start, second: Start, **world: int
) -> Iterator[tuple[str, Shop, Program, Program]]:
    """Run `second` completely at each request of `first`. Yield (label, stack, first, second)."""
    for step in count():
        with make(**world) as shop:
            one = first(shop).go(step)
            whole = one.over
            other = second(shop).finish()
            one.finish()
            yield f"after {one.made[:step]}", shop, one, other
        if whole:
            return


def status(program: Program) -> Any:
    assert isinstance(program.error, SystemExit), program.error
    return program.error.code


def test_deploy_during_a_scan_is_not_drift(shop: MakeShop) -> None:
    for where, _, scanned, deployed in interrupted(shop, scan, deploy):
        assert deployed.answer == "deployed"
        assert status(scanned) == 0, where


def test_scan_during_a_deploy_mentions_the_deploy(shop: MakeShop, capsys: pytest.CaptureFixture[str]) -> None:
    for where, _, deployed, scanned in interrupted(shop, deploy, scan):
        assert deployed.answer == "deployed"
        doubts = "may be caused by a deployment: the stack is locked for deploy" in capsys.readouterr().out
        assert doubts == (status(scanned) == 1), where


@pytest.mark.parametrize(("first", "second"), [(revert, revert), (accept, revert), (revert, accept)])
def test_concurrent_remediations_do_not_undo_each_other(shop: MakeShop, first: Start, second: Start) -> None:
    for where, left, one, other in interrupted(shop, first, second, recorded=60, live=77):
        assert left.recorded == left.live, where
        assert not left.locked, where
        assert 0 in (status(one), status(other)), where


@pytest.mark.parametrize("resolve", [revert, accept])
def test_stale_plan_does_not_undo_a_deploy(shop: MakeShop, resolve: Start) -> None:
    for pair in ((resolve, deploy), (deploy, resolve)):
        for where, left, *programs in interrupted(shop, *pair, recorded=60, live=77):
            (deployed,) = (each for each in programs if each.error is None)
            assert left.recorded == left.live, where
            assert deployed.answer == "locked" or set(left.live.values()) == {90}, where
            assert not left.locked, where


@pytest.mark.parametrize("start", [revert, accept])
def test_killed_remediation_leaves_valid_state_and_can_be_retried(shop: MakeShop, start: Start) -> None:
    for step in count():
        with shop(recorded=60, live=77) as left:
            dead = start(left).go(step)
            if dead.over:
                return
            dead.kill()
            where = f"after {dead.made}"
            assert set(left.recorded.values()) <= {60, 77}, where
            assert len(set(left.recorded.values())) == 1, where
            left.outlive_the_lock()
            assert status(start(left).finish()) == 0, where
            assert left.recorded == left.live, where
