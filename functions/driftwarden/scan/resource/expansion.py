"""Replace the properties that define other values indirectly with those values (see `Expansion`).

For example, a state machine's `DefinitionS3Location` names an S3 object. AWS returns only the definition, so
the scan downloads the object, and compares as if the template had contained its text.

Terms:
    inputs: The properties that are replaced: the one that holds or locates the definition, and options.
    targets: The properties that the definition can set.
    children: The other things that it creates, such as the routes of an API.
"""

from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any, TypeAlias

from driftwarden.core.advice import join_reasons
from driftwarden.core.errors import ValueUnavailable
from driftwarden.core.findings import Gap
from driftwarden.core.model import Properties, PropertyPath, ResourceState, UnknownValue
from driftwarden.core.property_paths import iter_leaves
from driftwarden.core.unknown_values import UNKNOWN_PREFIX, format_unknown, has_unknown, has_unknown_or_masked
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.resources.registry import get_declaration
from driftwarden.resources.spec.expansion import Expansion, parse_s3_location
from driftwarden.resources.spec.siblings import SiblingLookup
from driftwarden.secrets.by_path.mask import get_nested_value
from driftwarden.secrets.by_path.placeholders import REFERENCE_PREFIX
from driftwarden.secrets.resolve.substitutions import substitute_and_parse
from driftwarden.secrets.text.references import MASK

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
    if spec is None:
        return record, ()

    gaps = []
    for expansion in spec.expansions:
        declared = [name for name in expansion.document_properties if record.properties.get(name)]
        if declared:
            expander = _Expander(expansion, declared[0], record, context, download)
            record = expander.run()
            gaps += expander.gaps
    return record, tuple(gaps)


class _Expander:
    """Applies one expansion to one resource. Implements `ExpansionInput`."""

    def __init__(
        self,
        expansion: Expansion,
        document_property: str,
        record: ResourceState,
        context: ComparisonContext,
        download: Downloader | None,
    ) -> None:
        self.record = record
        self.document_property = document_property
        self.region = context.region
        self.account = context.account_id or ""
        self.stack: SiblingLookup = context
        self.gaps: list[Gap] = []
        self._expansion = expansion
        self._download = download
        self._unknown = [value for value in record.unknown_values if value.path[0] in expansion.inputs]

    def add_gap(self, path: PropertyPath, reason: str) -> None:
        self.gaps.append(Gap(path=path, reason=reason))

    def read_text(self) -> str:
        location = self.record.properties[self.document_property]
        if has_unknown_or_masked(location):
            raise ValueUnavailable(
                "the document's S3 location contains a reference, a secret or an unknown value"
            )
        if self._download is None:
            raise ValueUnavailable("this command does not read documents from S3")
        text = self._download(parse_s3_location(location))
        _reject_placeholders(text)
        return text

    def read_document(self, substitutions: str = "") -> Mapping[str, Any]:
        from driftwarden.state.template.parser import TemplateError, parse_document

        is_inline = self.document_property not in self._expansion.s3_properties
        if is_inline:
            value = self.record.properties[self.document_property]
        else:
            value = self.read_text()

        try:
            if substitutions in self.record.properties:
                document = substitute_and_parse(self.record, substitutions, value, parse_document)
            else:
                document = parse_document(value)
        except TemplateError as error:
            raise ValueUnavailable(f"the document {error.problem}") from error
        if not isinstance(document, Mapping):
            raise ValueUnavailable("the document is masked, unknown, or not a JSON or YAML object")
        if not is_inline:
            _reject_placeholders(repr(document))  # An escape sequence can hide one in the text.
        return document

    def run(self) -> ResourceState:
        """Return the record with the defined values in place of the inputs."""
        record = self.record
        values = self._expand()
        if self._download is None:
            values = {name: value for name, value in values.items() if name not in self._expansion.children}

        texts = {path: leaf for path, leaf in iter_leaves(values) if isinstance(leaf, str)}
        unknown = [self._explain(path, text) for path, text in texts.items() if has_unknown(text)]
        masked = [path for path, text in texts.items() if text == MASK]
        for value in unknown:
            self.add_gap(value.path, value.reason)

        replaced = {*self._expansion.inputs, *values}
        kept_properties = {name: value for name, value in record.properties.items() if name not in replaced}
        kept_unknown = [value for value in record.unknown_values if value.path[0] not in replaced]
        kept_masked = [path for path in record.no_echo_leaves if path[0] not in replaced]
        expanded = replace(
            record,
            properties={**kept_properties, **values},
            unknown_values=(*kept_unknown, *unknown),
            no_echo_leaves=(*kept_masked, *masked),
        )
        return self._replace_captured_children(expanded, values)

    def _replace_captured_children(self, record: ResourceState, values: Properties) -> ResourceState:
        """Put the defined children in cdkd's capture, which has no children or may contain an edit."""
        if record.cdkd_capture is None:
            return record
        names = self._expansion.children
        children = {name: values[name] for name in names if name in values}
        captured = {name: value for name, value in record.cdkd_capture.items() if name not in names}
        child_paths = [(name,) for name in children]
        return replace(
            record, cdkd_capture=captured | children, template_paths=(*record.template_paths, *child_paths)
        )

    def _expand(self) -> Properties:
        """Return the defined values. If the document is unavailable, add gaps and return unknown values."""
        expansion = self._expansion
        try:
            return expansion.expand(self)
        except ValueUnavailable as error:
            reason = str(error)
            if self._unknown:
                reason = join_reasons([reason, self._unknown[0].reason])
            is_fixable = error.fixable or any(value.fixable for value in self._unknown)
            fault = error.fault

        self.gaps = [Gap(path=(self.document_property,), reason=reason, fixable=is_fixable, fault=fault)]
        cause = f"the value depends on {self.document_property}"
        for name in (*expansion.children, *expansion.collections):
            self.add_gap((name,), cause)
        undeclared = (name for name in expansion.targets if name not in self.record.properties)
        return dict.fromkeys(undeclared, format_unknown(cause))

    def _explain(self, path: PropertyPath, text: str) -> UnknownValue:
        """Return the template's unknown value that `text` comes from, or else the reason in its token."""
        token = text[text.index(UNKNOWN_PREFIX) :].partition("}}")[0]
        for value in self.record.unknown_values:
            if token + "}}" in str(get_nested_value(self.record.properties, value.path)):
                return replace(value, path=path)
        return UnknownValue(path=path, reason=token.removeprefix(UNKNOWN_PREFIX), may_be_list=True)


def _reject_placeholders(text: str) -> None:
    """No deploy resolves references in an S3 object, so its author must not make a scan read a secret."""
    if REFERENCE_PREFIX in text or UNKNOWN_PREFIX in text:
        raise ValueUnavailable("the S3 object contains text that is reserved for dynamic references")
