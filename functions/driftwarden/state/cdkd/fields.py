"""Says for each field of cdkd's state that Driftwarden uses it, or why it cannot change a result.

cdkd adds fields without a new version, and ignoring one can do harm: without `trimmedAt`, a revert would
append a line break to a password. `scripts/check_cdkd_versions.py` therefore fails for a field that is
missing here. A write keeps the fields that it does not use.
"""

from typing import Final

USED: Final = "used"

_CUSTOM: Final = "it shapes the requests to a custom resource's handler, which Driftwarden never calls"
_DELETION: Final = "it only decides when and how cdkd deletes something"
_IN_KEY: Final = "the state's S3 key says the same"
_MASKS: Final = "it describes masks and references, which Driftwarden finds in the values themselves"
_NAMING: Final = "it only decides new names, and the state has the ids and values that resulted"
_PLANNING: Final = "it only decides what cdkd's next deploy, diff or rollback does"
_READERS: Final = "it describes cdkd's readers, and Driftwarden compares only what its own return"
_RESOLVED: Final = "the value that was read is in the resources' `properties`"
_WARNING: Final = "the entry's presence gives a warning, whatever it contains"

FIELDS: Final = {
    "StackState": {
        "version": USED,
        "minReaderVersion": USED,
        "region": USED,
        "resources": USED,
        "outputs": USED,
        "exportNames": USED,
        "skippedOutputs": USED,
        "imports": USED,
        "outputReads": USED,
        "parentStack": USED,
        "parentRegion": USED,
        "orphans": USED,
        "supersededResources": USED,
        "stackInstanceId": USED,
        "pendingMovesOut": USED,
        "destroyUnsettled": USED,
        "lastModified": USED,
        "stackName": _IN_KEY,
        "parentLogicalId": _IN_KEY,
        "stackIdFromInstance": _NAMING,
        "migratedStackName": _NAMING,
        "migratedStackId": _NAMING,
        "retiredNameGenerations": _NAMING,
        "nestedSsmNamesChecked": _NAMING,
        "conditionVerdicts": _PLANNING,
        "outputReferenceProvenance": _PLANNING,
        "supersededJournalSegments": _PLANNING,
        "signalReceiverStackId": _PLANNING,
        "terminationProtection": _DELETION,
        "nestedStackTags": "cdkd puts the tags that it sends into each resource's `properties`",
    },
    "ResourceState": {
        "physicalId": USED,
        "resourceType": USED,
        "properties": USED,
        "observedProperties": USED,
        "attributes": USED,
        "dependencies": USED,
        "constructPath": USED,
        "deletionPolicy": USED,
        "provisionedBy": USED,
        "unsettledProperties": USED,
        "unsettledItems": USED,
        "unsettledReplacedKeys": USED,
        "ccUnsetKeysAtCapture": USED,
        "undeclaredWrittenKeys": USED,
        "ccRemovalShownKeys": USED,
        "sdkRemovalShownKeys": USED,
        "sentUnshownKeys": USED,
        "unreadKeysAtCapture": USED,
        "acceptedRemovedKeys": USED,
        "observedCaptureMissed": USED,
        "observedBaselineRefused": USED,
        "noEchoLeaves": USED,
        "noEchoAttributeNames": USED,
        "noEchoValueMacs": USED,
        "referenceProvenance": USED,
        "nameGeneration": _NAMING,
        "nameGenerationHigh": _NAMING,
        "awsReadRecordedKeys": _PLANNING,
        "attributesReadAfterApply": _PLANNING,
        "sameContentVersions": _PLANNING,
        "metadata": _PLANNING,
        "noEchoExactEchoLeaves": _PLANNING,
        "wholeReferenceOutputs": _PLANNING,
        "nestedOutputDigests": _PLANNING,
        "maskedPropertyFingerprints": _PLANNING,
        "maskedPropertyInputFingerprints": _PLANNING,
        "maskedPropertyReferenceFingerprints": _PLANNING,
        "maskedPropertySpelledFingerprints": _PLANNING,
        "updateReplacePolicy": _DELETION,
        "observedMaskedLeaves": _MASKS,
        "derivedSecretLeaves": _MASKS,
        "provenDefinitionHash": _MASKS,
        "typedPayloadLeaves": _CUSTOM,
        "customResourceStackId": _CUSTOM,
        "ccReadModelOmittedKeys": _READERS,
        "lateReadPathsUnsetAtCapture": _READERS,
        "observedBaselineRefusalReason": "the resource is not compared, whatever the reason",
        "secretNamedAttributes": "it is about a nested stack's outputs, which are neither compared nor shown",
        "acceptedCreateOnlyDrops": "a declared value that cdkd never sent does differ from the live one",
    },
    "ReferenceProvenance": {
        "region": USED,
        "versions": USED,
        "trimmedAt": USED,
        "readVersions": _PLANNING,
        "versionsSent": _PLANNING,
        "throughParameter": _PLANNING,
    },
    "StateImportEntry": {
        "sourceRegion": USED,
        "sourceStack": _RESOLVED,
        "exportName": _RESOLVED,
    },
    "StateOutputReadEntry": {
        "sourceRegion": USED,
        "sourceStack": _RESOLVED,
        "outputName": _RESOLVED,
    },
    "StackOrphanRecord": {
        "logicalId": USED,
        "state": USED,
        "orphanedAt": _DELETION,
    },
    "SupersededResourceRecord": {
        "logicalId": USED,
        "state": USED,
        "supersededAt": _DELETION,
        "updateReplacePolicy": _DELETION,
        "finalSnapshotIdentifier": _DELETION,
        "identity": _DELETION,
        "heldForConsumers": _DELETION,
        "heldForCredentialReaders": _DELETION,
        "forceDataDelete": _DELETION,
        "skipFinalSnapshot": _DELETION,
    },
    "HeldCredentialReaders": {
        "holders": _DELETION,
        "user": _DELETION,
        "ownerUserId": _DELETION,
    },
    "HeldCredentialHolder": {
        "logicalId": _DELETION,
        "resourceType": _DELETION,
        "physicalId": _DELETION,
    },
    "DestroyUnsettledMarker": {
        "since": _WARNING,
        "inFlight": _WARNING,
        "checkedAt": _WARNING,
        "by": _WARNING,
        "markedAt": _WARNING,
    },
    "PendingMoveOut": {
        "from": _WARNING,
        "toStack": _WARNING,
        "toRegion": _WARNING,
        "to": _WARNING,
        "startedAt": _WARNING,
    },
    "RecordedConditionVerdict": {
        "verdict": _PLANNING,
        "fingerprint": _PLANNING,
    },
    "SupersededJournalSegment": {
        "timestamp": _PLANNING,
        "runId": _PLANNING,
    },
    "SameContentVersion": {
        "current": _PLANNING,
        "earlier": _PLANNING,
    },
}
"""By the name of the interface in cdkd's `src/types/state/`."""
