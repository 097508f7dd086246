"""Two programs on one stack, interleaved at every AWS request."""

from collections.abc import Callable, Iterator
from itertools import count
from typing import Any, TypeAlias

import pytest

from tests.support.state.queue_stack import QueueStack, QueueStackFactory
from tests.support.state.stepped_program import SteppedProgram

ProgramFactory: TypeAlias = Callable[[QueueStack], SteppedProgram]

REVERT = ("drift", "Shop", "--revert", "--yes", "--concurrency", "1")
ACCEPT = ("drift", "Shop", "--accept", "--yes")


def scan(shop: QueueStack) -> SteppedProgram:
    return shop.command("drift", "Shop")


def revert(shop: QueueStack) -> SteppedProgram:
    return shop.command(*REVERT)


def accept(shop: QueueStack) -> SteppedProgram:
    return shop.command(*ACCEPT)


def deploy(shop: QueueStack) -> SteppedProgram:
    return shop.deploy(90)


def iter_interleavings(
    make: QueueStackFactory, first: ProgramFactory, second: ProgramFactory, **timeouts: int
) -> Iterator[tuple[str, QueueStack, SteppedProgram, SteppedProgram]]:
    """Run `second` completely at each request of `first`. Yield (label, stack, first, second)."""
    for step in count():
        with make(**timeouts) as shop:
            outer = first(shop).advance(step)
            finished = outer.finished
            inner = second(shop).finish()
            outer.finish()
            yield f"after {outer.operations[:step]}", shop, outer, inner
        if finished:
            return


def get_exit_code(program: SteppedProgram) -> Any:
    assert isinstance(program.error, SystemExit), program.error
    return program.error.code


def test_deploy_during_a_scan_is_not_drift(shop: QueueStackFactory) -> None:
    for label, _, scanned, deployed in iter_interleavings(shop, scan, deploy):
        assert deployed.result == "deployed"
        assert get_exit_code(scanned) == 0, label


def test_scan_during_a_deploy_mentions_the_deploy(
    shop: QueueStackFactory, capsys: pytest.CaptureFixture[str]
) -> None:
    for label, _, deployed, scanned in iter_interleavings(shop, deploy, scan):
        assert deployed.result == "deployed"
        warned = "may be caused by a stack update: the stack is locked for deploy" in capsys.readouterr().out
        assert warned == (get_exit_code(scanned) == 1), label


@pytest.mark.parametrize(
    ("first", "second"),
    [
        pytest.param(revert, revert, marks=pytest.mark.release),
        pytest.param(accept, revert, marks=pytest.mark.release),
        (revert, accept),
    ],
)
def test_concurrent_remediations_do_not_undo_each_other(
    shop: QueueStackFactory, first: ProgramFactory, second: ProgramFactory
) -> None:
    for label, stack, outer, inner in iter_interleavings(shop, first, second, recorded=60, live=77):
        assert stack.recorded == stack.live, label
        assert not stack.locked, label
        assert 0 in (get_exit_code(outer), get_exit_code(inner)), label


@pytest.mark.parametrize("resolve", [revert, accept])
def test_stale_plan_does_not_undo_a_deploy(shop: QueueStackFactory, resolve: ProgramFactory) -> None:
    for pair in ((resolve, deploy), (deploy, resolve)):
        for label, stack, *programs in iter_interleavings(shop, *pair, recorded=60, live=77):
            (deployed,) = (program for program in programs if program.error is None)
            assert stack.recorded == stack.live, label
            assert deployed.result == "locked" or set(stack.live.values()) == {90}, label
            assert not stack.locked, label


@pytest.mark.parametrize("start", [revert, accept])
def test_killed_remediation_leaves_valid_state_and_can_be_retried(
    shop: QueueStackFactory, start: ProgramFactory
) -> None:
    for step in count():
        with shop(recorded=60, live=77) as stack:
            killed = start(stack).advance(step)
            if killed.finished:
                return
            killed.kill()
            label = f"after {killed.operations}"
            assert set(stack.recorded.values()) <= {60, 77}, label
            assert len(set(stack.recorded.values())) == 1, label
            stack.expire_lock()
            assert get_exit_code(start(stack).finish()) == 0, label
            assert stack.recorded == stack.live, label
