"""Replace the properties that define other values indirectly with those values (see `Expansion`)."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any, TypeAlias

from driftwarden.compare import ComparisonContext
from driftwarden.core.errors import StateError, ValueUnavailable
from driftwarden.core.findings import Gap
from driftwarden.core.model import Path, Properties, ResourceState, UnknownValue
from driftwarden.core.property_paths import iter_leaves
from driftwarden.core.unknown_values import UNKNOWN_PREFIX, format_unknown, has_unknown, is_hidden
from driftwarden.resources.registry import get_declaration
from driftwarden.resources.spec.expansion import Expansion, parse_s3_location
from driftwarden.resources.spec.siblings import SiblingLookup
from driftwarden.secrets import MASK
from driftwarden.secrets.mask import get_nested_value
from driftwarden.secrets.placeholders import REFERENCE_PREFIX

Downloader: TypeAlias = Callable[[Mapping[str, str]], str]
"""Returns the deployed text of an S3 location. Raises ValueUnavailable."""


def expand_record(
    record: ResourceState, context: ComparisonContext, download: Downloader | None
) -> tuple[ResourceState, tuple[Gap, ...]]:
    """Return a resource with the values that its template defines indirectly, and the resulting gaps.

    The inputs are removed, so that a revert cannot send them.

    Args:
        record: The resource's state.
        context: The stack's account, region and other resources.
        download: None if AWS cannot be called. The result then has no children, because they need reads.
    """
    spec = get_declaration(record.resource_type)
    gaps = []
    for expansion in spec.expansions if spec else ():
        if source := next((name for name in expansion.sources if record.properties.get(name)), ""):
            expander = _Expander(expansion, source, record, context, download)
            record = expander.run()
            gaps += expander.gaps
    return record, tuple(gaps)


class _Expander:
    """Applies one expansion to one resource. Implements `ExpansionInput`."""

    def __init__(
        self,
        expansion: Expansion,
        source: str,
        record: ResourceState,
        context: ComparisonContext,
        download: Downloader | None,
    ) -> None:
        self.record = record
        self.source = source
        self.region = context.region
        self.account = context.account_id or ""
        self.stack: SiblingLookup = context
        self.gaps: list[Gap] = []
        self._expansion = expansion
        self._download = download
        self._unknown = [value for value in record.unknown_values if value.path[0] in expansion.inputs]

    def add_gap(self, path: Path, reason: str) -> None:
        self.gaps.append(Gap(path=path, reason=reason))

    def read_text(self) -> str:
        location = self.record.properties[self.source]
        if is_hidden(location):
            raise ValueUnavailable("it contains a reference, a secret or an unknown value")
        if self._download is None:
            raise ValueUnavailable("this command does not read S3")
        text = self._download(parse_s3_location(location))
        _reject_placeholders(text)
        return text

    def read_document(self) -> Mapping[str, Any]:
        from driftwarden.state.template.parser import parse_document

        is_inline = self.source not in self._expansion.s3_sources
        value = self.record.properties[self.source] if is_inline else self.read_text()
        try:
            document = parse_document(value)
        except StateError as error:
            raise ValueUnavailable(str(error).replace("The template", "the document").rstrip(".")) from error
        if not isinstance(document, Mapping):
            raise ValueUnavailable("it is masked, unknown, or not a JSON or YAML object")
        if not is_inline:
            _reject_placeholders(repr(document))  # An escape sequence can hide one in the text.
        return document

    def run(self) -> ResourceState:
        """Return the record with the defined values in place of the inputs."""
        record = self.record
        expansion = self._expansion
        values = self._expand()
        values = {k: v for k, v in values.items() if self._download or k not in expansion.children}
        replaced = {*expansion.inputs, *values}
        # A capture cannot overrule the definition, because it has no children or may contain an edit.
        children = {name: values[name] for name in expansion.children if name in values}
        captured = {k: v for k, v in (record.observed or {}).items() if k not in expansion.children}
        texts = {path: leaf for path, leaf in iter_leaves(values) if isinstance(leaf, str)}
        unknown = [self._explain(path, text) for path, text in texts.items() if has_unknown(text)]
        self.gaps += (Gap(path=value.path, reason=value.reason) for value in unknown)
        return replace(
            record,
            properties={k: v for k, v in record.properties.items() if k not in replaced} | values,
            observed=None if record.observed is None else captured | children,
            template_paths=(
                *record.template_paths,
                *((name,) for name in children if record.observed is not None),
            ),
            unknown_values=(*(v for v in record.unknown_values if v.path[0] not in replaced), *unknown),
            no_echo_leaves=(
                *(path for path in record.no_echo_leaves if path[0] not in replaced),
                *(path for path, text in texts.items() if text == MASK),
            ),
        )

    def _expand(self) -> Properties:
        expansion = self._expansion
        try:
            return expansion.expand(self)
        except ValueUnavailable as error:
            reason = "; ".join((str(error), *(value.reason for value in self._unknown[:1])))
            is_fixable = error.fixable or any(value.fixable for value in self._unknown)
        self.gaps = [Gap(path=(self.source,), reason=reason, fixable=is_fixable)]
        cause = f"it depends on {self.source}"
        for name in (*expansion.children, *expansion.collections):
            self.add_gap((name,), cause)
        undeclared = (name for name in expansion.targets if name not in self.record.properties)
        return dict.fromkeys(undeclared, format_unknown(cause))

    def _explain(self, path: Path, text: str) -> UnknownValue:
        """Return the template's unknown value that `text` comes from, or else the reason in its token."""
        token = text[text.index(UNKNOWN_PREFIX) :].partition("}}")[0]
        for value in self.record.unknown_values:
            if f"{token}}}}}" in str(get_nested_value(self.record.properties, value.path)):
                return replace(value, path=path)
        return UnknownValue(path=path, reason=token.removeprefix(UNKNOWN_PREFIX), may_be_list=True)


def _reject_placeholders(text: str) -> None:
    """No deployment resolves references in an S3 object, so its author must not make a scan read a secret."""
    if REFERENCE_PREFIX in text or UNKNOWN_PREFIX in text:
        raise ValueUnavailable("the S3 object contains text that is reserved for dynamic references")
