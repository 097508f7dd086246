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


@pytest.mark.slow
def test_warm_invocation_starts_without_the_garbage_of_earlier_ones() -> None:
    environment = os.environ | {
        "AWS_LAMBDA_FUNCTION_NAME": "scanner",
        "PYTHONPATH": os.pathsep.join(sys.path),
    }
    output = subprocess.check_output(
        [sys.executable, "-c", INVOKE_AND_COUNT_GARBAGE], env=environment, text=True
    )
    assert output.split() == ["0", "0", "0", "0"]
