"""The memory of a warm function does not grow."""

import os
import subprocess
import sys

import pytest

INVOKE_AND_COUNT_GARBAGE = """
import gc, weakref
from runtime.function import run_with_redaction

class Client:
    def __init__(self):
        self.cycle = self

clients = weakref.WeakSet()

def work():
    left = len(clients)
    client = Client()
    clients.add(client)
    gc.collect(1)  # As in a long invocation, the client outlives the collections of young objects.
    return {"left": left}

print(*(run_with_redaction(work)["left"] for _ in range(4)))
"""

PRINT_THRESHOLDS = """
import gc
print(gc.get_threshold()[0])
from runtime.function import run_with_redaction
print(gc.get_threshold()[0])
print(run_with_redaction(lambda: {"threshold": gc.get_threshold()[0]})["threshold"])
"""


def run_in_function(program):
    environment = os.environ | {
        "AWS_LAMBDA_FUNCTION_NAME": "scanner",
        "PYTHONPATH": os.pathsep.join(sys.path),
    }
    output = subprocess.check_output([sys.executable, "-c", program], env=environment, text=True)
    return [int(number) for number in output.split()]


@pytest.mark.slow
def test_warm_invocation_starts_without_the_garbage_of_earlier_ones() -> None:
    assert run_in_function(INVOKE_AND_COUNT_GARBAGE) == [0, 0, 0, 0]


@pytest.mark.slow
def test_collector_runs_more_often_in_an_invocation_than_during_the_imports():
    default, at_start, in_invocation = run_in_function(PRINT_THRESHOLDS)
    assert default < in_invocation < at_start
