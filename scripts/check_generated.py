"""List generated files that are out of date, and exit with status 1 if there are any."""

from __future__ import annotations

import sys

from driftwarden.compare.severity import access_levels
from scripts.generate import (
    cli_reference,
    config_reference,
    editable_paths,
    iam_access_levels,
    iam_arns,
    json_schemas,
    rule_reference,
    type_reference,
    type_schemas,
)


def main() -> int:
    stale = []
    if not type_schemas.is_up_to_date():
        stale.append(f"{type_schemas.TARGET}: run `make schemas`")
    if not iam_access_levels.is_up_to_date():
        stale.append(f"{access_levels.TABLE}: run `make schemas`")
    for path, text in (
        (type_reference.TARGET, type_reference.render_page()),
        (rule_reference.TARGET, rule_reference.render_page()),
        (cli_reference.TARGET, cli_reference.render_page()),
        (config_reference.TARGET, config_reference.render_page()),
        (editable_paths.TARGET, editable_paths.render_document()),
        *json_schemas.render_files(),
    ):
        if text != path.read_text(encoding="utf-8"):
            stale.append(f"{path}: run `make schemas`")
    if iam_arns.render_document() != iam_arns.TARGET.read_text(encoding="utf-8"):
        stale.append(f"{iam_arns.TARGET}: run `make schemas`")
    for line in stale:
        sys.stderr.write(f"out of date: {line}\n")
    return 1 if stale else 0


if __name__ == "__main__":
    sys.exit(main())
