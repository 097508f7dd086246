"""Find the conditions of a module, and compile it so that each one can be disabled at run time.

| Condition | Value when disabled |
| --- | --- |
| The test of an `if` statement or expression | False |
| The filter of a comprehension | True |
| An operand of `and` | True |
| An operand of `or`, except a literal default | False |
"""

import ast
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from types import CodeType
from typing import Final

HOOK_NAME: Final = "__evaluate_condition__"
_LITERALS: Final = (ast.Constant, ast.Dict, ast.JoinedStr, ast.List, ast.Set, ast.Tuple)


@dataclass(frozen=True, eq=False)
class Condition:
    """An expression that decides something. `index` is its position among the conditions of its file."""

    path: Path
    index: int
    line: int
    source: str
    disabled_value: bool


def list_conditions(path: Path) -> list[Condition]:
    """Return the conditions in the functions of a file."""
    nodes = _find_nodes(ast.parse(path.read_bytes()))
    return [
        Condition(path, index, node.lineno, ast.unparse(node), disabled_value)
        for index, (node, disabled_value) in enumerate(nodes.items())
    ]


def compile_with_hooks(path: Path) -> CodeType:
    """Compile a file, with each condition replaced by `HOOK_NAME(index, condition)`."""
    tree = ast.parse(path.read_bytes())
    _HookInserter(list(_find_nodes(tree))).visit(tree)
    return compile(ast.fix_missing_locations(tree), path, "exec", dont_inherit=True)


def _find_nodes(tree: ast.Module) -> dict[ast.expr, bool]:
    """Map each condition to its disabled value. Code outside functions has run before any test starts."""
    found: dict[ast.expr, bool] = {}
    for function in ast.walk(tree):
        if isinstance(function, ast.FunctionDef | ast.Lambda):
            for node in ast.walk(function):
                found.update(_iter_direct_conditions(node))
    return found


def _iter_direct_conditions(node: ast.AST) -> Iterator[tuple[ast.expr, bool]]:
    if isinstance(node, ast.If | ast.IfExp):
        yield node.test, False
    elif isinstance(node, ast.comprehension):
        for test in node.ifs:
            yield test, True
    elif isinstance(node, ast.BoolOp):
        for operand in node.values:
            if not isinstance(operand, _LITERALS):
                yield operand, isinstance(node.op, ast.And)


class _HookInserter(ast.NodeTransformer):
    def __init__(self, conditions: list[ast.expr]) -> None:
        self._indexes = {node: index for index, node in enumerate(conditions)}

    def visit(self, node: ast.AST) -> ast.AST:
        self.generic_visit(node)
        if not isinstance(node, ast.expr) or node not in self._indexes:
            return node
        call = ast.Call(ast.Name(HOOK_NAME, ast.Load()), [ast.Constant(self._indexes[node]), node], [])
        return ast.copy_location(call, node)
