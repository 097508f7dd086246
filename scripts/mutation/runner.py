"""Run the tests once, and then repeat those that each disabled condition can affect.

Everything happens in one process, and no source file is changed.
"""

import signal
import sys
import time
from collections import defaultdict
from collections.abc import Callable, Sequence
from functools import partial
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from pathlib import Path
from types import ModuleType
from typing import Final, cast

import pytest

from scripts.mutation.conditions import HOOK_NAME, Condition, compile_with_hooks

# A disabled condition can cause an endless loop. A test may take this much more CPU time than before.
EXTRA_CPU_SECONDS: Final = 3
# Ends a test that waits instead. It is long, so that a loaded machine does not fail a test.
TIMEOUT_SECONDS: Final = 120


class ConditionImporter:
    """Imports modules so that their conditions can be observed and disabled.

    Attributes:
        disabled: The condition that is disabled now.
        reached: The conditions that had another value than their disabled one, since the last `reset`.
    """

    def __init__(self, conditions: Sequence[Condition]) -> None:
        self.disabled: Condition | None = None
        self.reached: set[Condition] = set()
        self._clear_functions: list[Callable[[], None]] = []
        self._by_file: dict[str, dict[int, Condition]] = defaultdict(dict)
        for condition in conditions:
            self._by_file[str(condition.path)][condition.index] = condition

    def reset(self, disabled: Condition | None) -> None:
        """Prepare for a test. A cached result would hide the disabled condition from it."""
        self.disabled = disabled
        self.reached = set()
        for clear_cache in self._clear_functions:
            clear_cache()

    def find_spec(
        self, name: str, path: Sequence[str] | None, _target: ModuleType | None = None, /
    ) -> ModuleSpec | None:
        spec = PathFinder.find_spec(name, path)
        if spec is None or spec.origin not in self._by_file:
            return None
        spec.loader = _Loader(name, spec.origin, self)
        return spec

    def execute(self, module: ModuleType, file: str) -> None:
        namespace = vars(module)
        namespace[HOOK_NAME] = partial(self._evaluate, self._by_file[file])
        exec(compile_with_hooks(Path(file)), namespace)  # noqa: S102 - our own source
        for value in namespace.values():
            if hasattr(value, "cache_clear") and value.__module__ == module.__name__:
                self._clear_functions.append(value.cache_clear)

    def _evaluate(self, conditions: dict[int, Condition], index: int, value: object) -> object:
        condition = conditions.get(index)
        if condition is None or bool(value) == condition.disabled_value:
            return value
        if condition is self.disabled:
            return condition.disabled_value
        self.reached.add(condition)
        return value


class _Loader(SourceFileLoader):
    def __init__(self, name: str, path: str, importer: ConditionImporter) -> None:
        super().__init__(name, path)
        self._importer = importer

    def exec_module(self, module: ModuleType) -> None:
        self._importer.execute(module, self.path)


class MutationPlugin:
    """A pytest plugin that collects the conditions that no test notices in `survivors`."""

    def __init__(self, conditions: Sequence[Condition], importer: ConditionImporter) -> None:
        self.survivors: list[Condition] = []
        self._conditions = conditions
        self._importer = importer
        self._cpu_seconds: dict[pytest.Item, float] = {}
        self._has_failed = False

    def pytest_runtestloop(self, session: pytest.Session) -> bool:
        if session.testsfailed:
            pytest.exit("The tests cannot be collected.")
        affected_tests = defaultdict(list)
        for test in session.items:
            self._require_pass(test)
            for condition in self._importer.reached:
                affected_tests[condition].append(test)
        for condition in self._conditions:
            if not self._is_noticed(condition, affected_tests[condition]):
                self.survivors.append(condition)
        session.testsfailed = 0
        return True

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if report.failed:
            self._has_failed = True

    @pytest.hookimpl(tryfirst=True)
    def pytest_report_teststatus(self) -> tuple[str, str, str]:
        """Print nothing for a test, because failures are expected."""
        return "", "", ""

    def _is_noticed(self, condition: Condition, tests: list[pytest.Item]) -> bool:
        def rank(test: pytest.Item) -> tuple[bool, float]:
            """Start with the fastest test in the file that is named after the module."""
            return condition.path.stem not in test.path.stem, self._cpu_seconds[test]

        for test in sorted(tests, key=rank):
            signal.setitimer(signal.ITIMER_PROF, self._cpu_seconds[test] + EXTRA_CPU_SECONDS)
            signal.alarm(TIMEOUT_SECONDS)
            has_passed = self._run(test, condition)
            signal.alarm(0)
            signal.setitimer(signal.ITIMER_PROF, 0)
            if not has_passed:
                # A test that fails whenever it is repeated has noticed nothing.
                self._require_pass(test)
                return True
        return False

    def _require_pass(self, test: pytest.Item) -> None:
        start = time.process_time()
        if not self._run(test, None):
            pytest.exit(f"{test.nodeid} fails, or cannot be repeated, although no condition is disabled.")
        self._cpu_seconds[test] = time.process_time() - start

    def _run(self, test: pytest.Item, disabled: Condition | None) -> bool:
        self._importer.reset(disabled)
        self._has_failed = False
        # With the session as the next item, pytest keeps only the fixtures of session scope.
        test.ihook.pytest_runtest_protocol(item=test, nextitem=cast("pytest.Item", test.session))
        return not self._has_failed


def find_survivors(conditions: Sequence[Condition], test_paths: Sequence[str]) -> list[Condition]:
    """Return the conditions that can be disabled without failing a test.

    Call it once in a process, before the conditions' modules are imported. Property tests do not run,
    because their results depend on chance.

    Raises:
        SystemExit: The tests do not pass as they are.
    """
    importer = ConditionImporter(conditions)
    sys.meta_path.insert(0, importer)
    for timer in (signal.SIGPROF, signal.SIGALRM):
        signal.signal(timer, lambda *_: pytest.fail("The test did not end."))
    plugin = MutationPlugin(conditions, importer)
    options = ["-qq", "--tb=native", "-p", "no:cacheprovider", "-m", "not hypothesis"]
    exit_code = pytest.main([*options, *test_paths], plugins=[plugin])
    if exit_code != pytest.ExitCode.OK:
        raise SystemExit(exit_code)
    return plugin.survivors
