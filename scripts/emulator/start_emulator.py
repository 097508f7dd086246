"""Start MiniStack so that a Lambda worker survives a handler error, as it does on AWS."""

from __future__ import annotations

import os
import runpy
from pathlib import Path
from typing import Any

from ministack.app import main
from ministack.core import lambda_runtime as runtime

ERROR_STATUS = '{"status": "error", "error": str(e), "trace"'
OK_STATUS = ERROR_STATUS.replace('"error"', '"ok"', 1)

original_invoke = runtime.Worker.invoke


def invoke(worker: Any, *args: Any, **kwargs: Any) -> dict[str, Any]:
    """Invoke the function and restore the error status if it raised."""
    response: dict[str, Any] = original_invoke(worker, *args, **kwargs)
    if "trace" not in response:
        return response
    return response | {"status": "error"}


if __name__ == "__main__":
    assert ERROR_STATUS in runtime._PYTHON_WORKER_SCRIPT
    runtime._PYTHON_WORKER_SCRIPT = runtime._PYTHON_WORKER_SCRIPT.replace(ERROR_STATUS, OK_STATUS)
    runtime.Worker.invoke = invoke
    if denial_log := os.environ.get("IAM_DENIAL_LOG"):
        runpy.run_path(str(Path(__file__).with_name("iam_enforcement.py")))["install"](Path(denial_log))
    main()
