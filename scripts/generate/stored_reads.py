"""Hashes of what each reader returns for stored responses, with the format numbers that they belong to.

Snapshots keep what a reader returned. If a new release returns `"5"` where the old one returned `5`, a scan
would report an edit. A changed hash therefore requires a higher number in the type's `read_formats`.

`make schemas` runs this module. It generates the responses that are missing from botocore's models, and
records the hashes unless a format number must be raised first. Stored responses are never generated again,
so a new botocore changes no hash.
"""

import hashlib
import json
import lzma
import sys
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from io import BytesIO
from pathlib import Path
from random import Random
from types import FrameType
from typing import Any, Final, TypedDict

import pytest
from botocore.client import BaseClient
from botocore.exceptions import ClientError

from driftwarden.aws.clients import Clients
from driftwarden.core.model import ABSENT, LiveResource, Outcome, ResourceState
from driftwarden.core.property_paths import get_value, iter_leaves, replace_value
from driftwarden.properties.rules.name_rules import AWS_MANAGED_FIELDS
from driftwarden.read.access import ReadAccess
from driftwarden.read.context import ReadContext
from driftwarden.read.engine import read_declared_type
from driftwarden.read.quotas import RateLimiter
from driftwarden.resources import registry
from driftwarden.resources.cloud_control import CLOUD_CONTROL_TYPE
from driftwarden.resources.schema.store import get_schema
from driftwarden.resources.spec.children import ParentType
from driftwarden.resources.spec.types import ResourceType
from driftwarden.scan.resource.result import build_uncompared_result
from driftwarden.scan.snapshots.values.undeclared_values import read_undeclared_values
from scripts.generate.field_coverage import SPECIAL_TEXTS, TEXTS, build_full_template
from scripts.generate.service_models import build_random_response
from scripts.generate.stub_reads import TOKEN_FIELD, build_physical_id, build_properties

SAMPLES: Final = Path(__file__).with_name("data") / "read_samples.json.xz"
HASHES: Final = SAMPLES.with_name("read_hashes.json")
CLOUD_CONTROL: Final = "AWS::CloudControl::AnyType"

_CANDIDATES: Final = 250
_MAX_SAMPLE_BYTES: Final = 60_000
_REGION: Final = "eu-central-1"
_CLIENTS: Final = Clients(region=_REGION)
_MODEL: Final = {
    "Name": "x",
    "Settings": {"Enabled": True, "Size": 1, "Empty": [], "Document": '{"a": 1}'},
    "Tags": [{"Key": key, "Value": "x"} for key in ("b", "aws:cloudformation:stack-name", "a")],
}


class Sample(TypedDict):
    """The inputs of one read. `responses` is by operation; a text in its place is an error code."""

    physical_id: str
    template: dict[str, Any]
    is_captured: bool
    responses: dict[str, Any]


class Fingerprint(TypedDict):
    """A type's `read_formats`, a hash of each property's values, and the paths that no snapshot has."""

    formats: dict[str, int]
    hashes: dict[str, str]
    omitted: list[str]


class MissingResponseError(Exception):
    """A reader sent a request for which the sample has no response."""


@dataclass(frozen=True)
class _ResponseGenerator:
    rng: Random
    texts: tuple[str, ...]

    def __call__(self, reader: ResourceType, model: Any) -> Any:
        calls = [call for call in reader.calls if call.operation == model.name and call.not_configured_codes]
        if calls and self.rng.random() < 1 / 4:
            return calls[0].not_configured_codes[0]
        response = build_random_response(model.output_shape, self.rng, self.texts) or {}
        response = {name: value for name, value in response.items() if not TOKEN_FIELD.search(name)}
        return json.loads(json.dumps(response, default=lambda value: {"$type": type(value).__name__}))


def list_specs() -> dict[str, ResourceType]:
    """Return the declarations by name. One stands for all types that Cloud Control reads."""
    specs = (*registry.list_types(), replace(CLOUD_CONTROL_TYPE, name=CLOUD_CONTROL))
    return {spec.name: spec for spec in specs}


def load_samples() -> dict[str, list[Sample]]:
    return dict(json.loads(lzma.decompress(SAMPLES.read_bytes())))


def load_fingerprints() -> dict[str, Fingerprint]:
    return dict(json.loads(HASHES.read_bytes()))


def compute_fingerprint(
    spec: ResourceType, samples: list[Sample], generator: _ResponseGenerator | None = None
) -> Fingerprint:
    """Read the samples. Raises MissingResponseError unless `generator` is given."""
    hashes = {}
    if reader := _find_reader(spec):
        reads = [_read(reader, sample, generator) for sample in samples]
        names = {name for read in reads for name in read} | set(reader.readable_properties)
        for name in names:
            hashes[name] = _hash([read.get(name, ABSENT) for read in reads])
    for name, field in spec.non_schema_fields.items():
        if isinstance(field.read_from, str):
            hashes[name] = _hash(field.read_from)

    if spec.name == CLOUD_CONTROL:
        paths = list(AWS_MANAGED_FIELDS)
    else:
        paths = [*spec.properties, *spec.defined_children]
    omitted = sorted({path for path in paths if "*" not in path and _is_omitted(spec, path)})
    return {"formats": dict(spec.read_formats), "hashes": hashes, "omitted": omitted}


def list_forgotten(spec: ResourceType, before: Fingerprint | None, after: Fingerprint) -> list[str]:
    """Return the keys of `read_formats` that must be raised, or old snapshots would give false alarms."""
    before = before or {"formats": {}, "hashes": {}, "omitted": []}
    changed = {name for name, _ in before["hashes"].items() ^ after["hashes"].items()}
    changed |= {path.partition(".")[0] for path in before["omitted"] if not _is_omitted(spec, path)}
    # A snapshot adopts a watched field that it lacks.
    changed -= spec.non_schema_fields.keys() - before["hashes"].keys()
    raised = {name for name, number in after["formats"].items() if number > before["formats"].get(name, 0)}

    had_own_reader = bool(before["hashes"].keys() - spec.non_schema_fields.keys())
    if spec.has_reader and changed and not had_own_reader:
        # Cloud Control was its reader, so any property can differ.
        return sorted({"*"} - raised)

    forgotten = changed - raised
    if "*" in raised:
        # `*` covers all properties of the schema.
        forgotten &= set(spec.non_schema_fields)
    return sorted(forgotten)


def format_advice(spec: ResourceType, forgotten: list[str]) -> str:
    """Return what to do about the result of `list_forgotten`."""
    formats = {**spec.read_formats, **{name: spec.read_formats.get(name, 0) + 1 for name in forgotten}}
    if spec.name == CLOUD_CONTROL:
        source = "resources/cloud_control.py"
    else:
        source = str(registry.find_source_file(spec))
    return (
        f"{spec.name} is now read or stored differently, so stored snapshots would give false alarms. If "
        f"that is intended, set read_formats={json.dumps(formats)} in {source}, and run `make schemas`."
    )


def _find_reader(spec: ResourceType) -> ResourceType | None:
    if spec.has_reader:
        return spec
    if spec.supplement:
        return spec.supplement
    if isinstance(spec, ParentType):
        return spec.fallback_reader
    return None


def _is_omitted(spec: ResourceType, path: str) -> bool:
    steps = tuple(path.split("."))
    record = ResourceState(logical_id="Subject", resource_type=spec.name, physical_id="x", properties={})
    result = replace(build_uncompared_result(record, Outcome.CLEAN), live=replace_value({}, steps, "x"))
    return get_value(read_undeclared_values(result, record), steps) is ABSENT


def _hash(value: Any) -> str:
    return hashlib.sha256(json.dumps(value, sort_keys=True, default=str).encode()).hexdigest()[:8]


class _UnlimitedAccess(ReadAccess):
    def wait_for_quota(
        self, service: str, operation: str, region: str, params: Mapping[str, Any] | None = None
    ) -> None:
        pass


def _read(reader: ResourceType, sample: Sample, generator: _ResponseGenerator | None) -> Mapping[str, Any]:
    """Return the live properties, or none if the reader rejects the responses."""

    def respond(client: Any, operation: str, _: Any) -> Any:
        model = client.meta.service_model.operation_model(operation)
        if operation not in sample["responses"]:
            if generator is None:
                raise MissingResponseError(
                    f"{reader.name} has no stored {operation} response. Run `make schemas`."
                )
            sample["responses"][operation] = generator(reader, model)

        stored = sample["responses"][operation]
        if isinstance(stored, str):
            code, _, message = stored.partition(": ")
            error = {"Error": {"Code": code, "Message": message}, "ResponseMetadata": {"HTTPStatusCode": 400}}
            raise ClientError(error, operation)
        response = json.loads(json.dumps(stored), object_hook=_decode)
        if model.has_streaming_output:
            response[model.output_shape.serialization["payload"]] = BytesIO(b"x")
        return response

    record = ResourceState(
        logical_id="Subject",
        resource_type=reader.name,
        physical_id=sample["physical_id"],
        properties=sample["template"],
    )
    if sample["is_captured"]:
        record = replace(record, cdkd_capture={})

    access = _UnlimitedAccess(region=_REGION, clients=_CLIENTS, rate_limiter=RateLimiter())
    with pytest.MonkeyPatch.context() as monkeypatch:
        # Otherwise creating a client searches for real credentials.
        monkeypatch.setenv("AWS_ACCESS_KEY_ID", "unused")
        monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "unused")
        monkeypatch.setattr(BaseClient, "_make_api_call", respond)
        monkeypatch.setattr(Clients, "account_id", "123456789012")
        try:
            result = read_declared_type(ReadContext(reader, record, access, {"Subject": record}))
        except AttributeError, LookupError, TypeError, ValueError:
            return {}  # Generated responses can lack fields that AWS always returns.
    if not isinstance(result, LiveResource):
        return {}
    return result.properties


def _decode(value: dict[str, Any]) -> Any:
    values = {"datetime": datetime(2024, 1, 2, tzinfo=UTC), "bytes": b"x"}
    return values.get(value.get("$type", ""), value)


def _create_generator(spec: ResourceType, rng: Random) -> _ResponseGenerator:
    texts = (build_physical_id(spec), *TEXTS, *SPECIAL_TEXTS.get(spec.name, ()))
    attribute_names: list[str] = []
    if rng.random() < 1 / 4:
        # SNS returns them as the keys of a map.
        attribute_names = list(spec.readable_properties)
    return _ResponseGenerator(rng, (rng.choice(texts), *texts, *attribute_names))


def _generate_samples(spec: ResourceType, reader: ResourceType) -> Iterator[Sample]:
    """Yield the random samples for which the reader takes a new branch or returns a new field."""
    if spec.name == CLOUD_CONTROL:
        responses = {"GetResource": {"ResourceDescription": {"Properties": json.dumps(_MODEL)}}}
        yield {"physical_id": "x", "template": {}, "is_captured": False, "responses": responses}
        return

    rng = Random(spec.name)  # noqa: S311 - not a secret
    schema = get_schema(spec.name)
    seen: set[Any] = set()
    for _ in range(_CANDIDATES):
        generator = _create_generator(spec, rng)
        templates: list[dict[str, Any]] = [{}]
        if schema:
            templates.append(build_full_template(schema.root, generator.texts[0]))
            templates.append(build_properties(spec.name))
        sample = Sample(
            physical_id=build_physical_id(spec),
            template=rng.choice(templates),
            is_captured=rng.random() < 1 / 2,
            responses={},
        )
        live, reached = _trace(lambda: _read(reader, sample, generator))  # noqa: B023 - called at once
        reached |= {tuple(step for step in path if isinstance(step, str)) for path, _ in iter_leaves(live)}
        reached |= {f"no {name}" for name in reader.readable_properties if not live.get(name)}
        if live and reached - seen and len(json.dumps(sample)) < _MAX_SAMPLE_BYTES:
            seen |= reached
            yield sample


def _trace(read: Callable[[], Mapping[str, Any]]) -> tuple[Mapping[str, Any], set[Any]]:
    """Return the result of `read`, and the instructions of the declarations and converters that it ran."""
    reached = set[Any]()
    package = str(Path(registry.__file__).parent)

    def record(frame: FrameType, *_: Any) -> Any:
        if not frame.f_code.co_filename.startswith(package):
            return None
        frame.f_trace_opcodes = True
        reached.add((frame.f_code, frame.f_lasti))
        return record

    sys.settrace(record)
    try:
        return read(), reached
    finally:
        sys.settrace(None)


def generate() -> dict[Path, bytes]:
    """Return the samples and their hashes. Exits with advice if a format number must be raised first."""
    stored = load_samples()
    recorded = load_fingerprints()
    samples = {}
    fingerprints = {}
    advice = []
    for name, spec in list_specs().items():
        reader = _find_reader(spec)
        if reader and name in stored:
            samples[name] = stored[name]
        elif reader:
            samples[name] = list(_generate_samples(spec, reader))

        responses = _create_generator(spec, Random(name))  # noqa: S311 - not a secret
        fingerprints[name] = compute_fingerprint(spec, samples.get(name, []), responses)
        if forgotten := list_forgotten(spec, recorded.get(name), fingerprints[name]):
            advice.append(format_advice(spec, forgotten))

    if advice:
        sys.exit("\n".join(advice))
    return {
        SAMPLES: lzma.compress(json.dumps(samples).encode()),
        HASHES: _render_fingerprints(fingerprints).encode(),
    }


def _render_fingerprints(fingerprints: Mapping[str, Fingerprint]) -> str:
    """Return JSON with one line for each type, so that a diff shows which types changed."""
    lines = []
    for name, item in fingerprints.items():
        if any(item.values()):
            lines.append(f"{json.dumps(name)}: {json.dumps(item, sort_keys=True)}")
    return "{\n" + ",\n".join(lines) + "\n}\n"
