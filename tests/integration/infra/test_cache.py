"""Deployments and versions share one cache, and a failed download says what to do."""

import os
import time

import pytest

from driftwarden.core.errors import DriftwardenError
from driftwarden_cdk import cache
from driftwarden_cdk.assets import bundling, source_cache
from driftwarden_cdk.cache import build_once
from driftwarden_cdk.certificates import build_download_environment
from driftwarden_cdk.manage.install_cdk import find_cdk

DAY = 24 * 3600


@pytest.fixture(autouse=True)
def folder(monkeypatch, tmp_path):
    monkeypatch.setattr(cache, "CACHE_DIR", tmp_path / "cache")
    return tmp_path / "cache"


def write(text):
    return lambda draft: (draft / "file").write_text(text)


def age(path, days):
    os.utime(path, (time.time() - days * DAY,) * 2)


def test_other_versions_stay_until_they_are_unused_for_a_month(folder):
    days = {("layer", "old"): 31, ("layer", "recent"): 29, ("layer", "used"): 31, ("tool", "old"): 31}
    folders = {entry: build_once(*entry, write("text")) for entry in days}
    for entry, path in folders.items():
        age(path, days[entry])
    build_once("layer", "used", write("text"))

    build_once("layer", "new", write("new"))
    assert {path.name for path in folder.iterdir()} == {"layer-recent", "layer-used", "layer-new", "tool-old"}


def test_process_that_finishes_second_uses_the_folder_of_the_first(folder):
    def build_slowly(draft):
        write("second")(draft)
        build_once("layer", "1", write("first"))

    assert (build_once("layer", "1", build_slowly) / "file").read_text() == "first"
    assert [path.name for path in folder.iterdir()] == ["layer-1"]


def test_interrupted_build_leaves_nothing(folder):
    def interrupt(draft):
        write("half")(draft)
        raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        build_once("layer", "1", interrupt)
    assert list(folder.iterdir()) == []


def test_unwritable_cache_is_named(folder):
    folder.touch()  # Permissions would not stop root.
    with pytest.raises(DriftwardenError, match=f"write to the cache {folder}: .* that you can write"):
        build_once("layer", "1", write("text"))


def test_failed_npm_names_the_registry_and_the_certificate(monkeypatch, folder):
    monkeypatch.setenv("NPM_CONFIG_OFFLINE", "true")
    with pytest.raises(DriftwardenError, match="npm could not download") as raised:
        find_cdk()
    assert "NPM_CONFIG_REGISTRY" in raised.value.lines[1]
    assert "AWS_CA_BUNDLE" in raised.value.lines[1]
    assert list(folder.iterdir()) == []


def test_failed_pip_ends_the_app_with_advice_instead_of_a_stack_trace(monkeypatch, write_config, tmp_path):
    import aws_cdk as cdk

    from driftwarden_cdk.app import build_app

    monkeypatch.setenv("PIP_NO_INDEX", "1")
    config = write_config('[[stacks]]\nname = "Shop"\nregion = "eu-west-1"\nsource = "cloudformation"\n')
    with pytest.raises(DriftwardenError, match="pip could not download") as raised:
        build_app(cdk.App(outdir=str(tmp_path / "out"), context={"config": str(config), "target": "local"}))
    assert "PIP_INDEX_URL" in raised.value.lines[1]
    assert "AWS_CA_BUNDLE" in raised.value.lines[1]


def test_downloads_get_the_ca_bundle_unless_they_have_their_own(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(os, "environ", {"AWS_CA_BUNDLE": "company.pem", "SSL_CERT_FILE": "own.pem"})
    assert build_download_environment() == {
        "AWS_CA_BUNDLE": "company.pem",
        "PIP_CERT": str(tmp_path / "company.pem"),
        "NODE_EXTRA_CA_CERTS": str(tmp_path / "company.pem"),
        "SSL_CERT_FILE": "own.pem",
    }


def test_sources_are_bundled_again_only_after_a_change(monkeypatch, tmp_path):
    sources = tmp_path / "functions"
    for name in ("driftwarden", "handler"):
        (sources / name).mkdir(parents=True)
        (sources / name / "__init__.py").write_text("VERSION = 1\n")
    for module in (bundling, source_cache):
        monkeypatch.setattr(module, "FUNCTIONS_DIR", sources)
        monkeypatch.setattr(module, "CORE_DIR", sources / "driftwarden")
    monkeypatch.setattr(source_cache, "_hash_sources", source_cache._hash_sources.__wrapped__)

    def bundle(bundler, name):
        bundler(bundling.LOCAL_TARGET).try_bundle(str(tmp_path / name))
        files = [path for path in (tmp_path / name).rglob("*") if path.is_file()]
        return {str(path.relative_to(tmp_path / name)): path.read_bytes() for path in files}

    first = bundle(source_cache.CachedSourceBundler, "first")
    assert first == bundle(bundling.SourceBundler, "plain")
    with monkeypatch.context() as patch:
        patch.setattr(source_cache, "SourceBundler", None)
        assert bundle(source_cache.CachedSourceBundler, "second") == first

    (sources / "handler" / "__init__.py").write_text("VERSION = 2\n")
    assert bundle(source_cache.CachedSourceBundler, "third")["handler/__init__.py"] == b"VERSION = 2\n"
