"""Convert the options of `drift` to the settings of a scan."""

from __future__ import annotations

from dataclasses import replace
from functools import cached_property

from driftwarden.cli.commands.drift import DriftOptions
from driftwarden.cli.lookup.rule_file import load_ignore_rules
from driftwarden.cli.session import CommandSession
from driftwarden.core.findings import UndeclaredMode
from driftwarden.core.model import SourceKind
from driftwarden.core.rules.ignore_rules import IgnoreRule
from driftwarden.scan.settings import ScanSettings


class SettingsBuilder:
    """Builds the scan settings of each source. The deployment's snapshots are looked up at most once."""

    def __init__(self, session: CommandSession, options: DriftOptions) -> None:
        self._session = session
        self._options = options

    def build(self, source: CommandSession) -> ScanSettings:
        """Return the settings for the stacks of one source.

        A strict scan uses the scanners' snapshots, and counts undeclared values and template mismatches as
        drift. CloudFormation stacks are always scanned that way, and cdkd stacks with `--strict`. Any other
        scan needs the scanners' data only to accept or revert, or to find the author for an ignore rule with
        `by`.
        """
        options = self._options
        # The lenient default exists only to agree with `cdkd drift`.
        strict = options.strict or source.store.kind is not SourceKind.CDKD
        default_undeclared: UndeclaredMode = "drift" if strict else "report"
        rules = load_ignore_rules(source)

        settings = ScanSettings()
        if strict or options.remediates:
            settings = self._snapshot_settings
        elif any(isinstance(rule, IgnoreRule) and rule.by for rule in rules):
            settings = ScanSettings(find_author=self._snapshot_settings.find_author)
        return replace(
            settings,
            undeclared=options.undeclared or default_undeclared,
            # Accepting a mismatch changes neither AWS nor the result of `cdkd drift`, so it needs no flag.
            strict=strict or options.accept,
            follows_cdkd=not strict,
            removes_additions=options.remove_undeclared,
            omits_costly_reads=options.all_stacks and not options.remediates,
            ignore=rules,
        )

    @cached_property
    def _snapshot_settings(self) -> ScanSettings:
        # Imported here, because a plain scan of a cdkd stack needs no deployment.
        from driftwarden.cli.lookup.scanner_data import add_snapshots, find_reports_bucket

        return add_snapshots(self._session, ScanSettings(), find_reports_bucket(self._session))
