"""A resource is read in full if a read that scans may omit has an earlier finding."""

from unittest.mock import Mock, patch

import pytest

from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.scan.snapshots.memory import LoadedMemory
from tests.support.reports.memory_bucket import MemoryBucket
from tests.support.scan.snapshots import build_finding
from tests.support.scanners import make_record, scan_offline


@pytest.mark.parametrize(("path", "omits"), [("DataProtection", False), ("DisplayName", True)])
def test_earlier_finding_decides_before_the_first_read(path, omits):
    finding = build_finding(path=path)
    memory = LoadedMemory(bucket=MemoryBucket(), key_clients=Mock(), findings=[finding])
    compare = ResourceScanner._read_and_compare
    with patch.object(ResourceScanner, "_read_and_compare", autospec=True, side_effect=compare) as read:
        scan_offline((make_record("SNS::Topic"), {}), omits_costly_reads=True, load_memory=lambda _: memory)

    assert [call.args[-1].omits_costly_reads for call in read.call_args_list] == [omits]
