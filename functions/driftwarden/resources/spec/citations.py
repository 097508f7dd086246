"""Common `evidence` values: the sources of facts that registry schemas do not state.

Cite service documentation as text: `"PutRule reference"` means that entry in the service's API reference.
"""

from typing import Final

TERRAFORM: Final = "Terraform's AWS provider also treats the list as unordered"
"""The attribute of that name in the provider's schema is a set."""

RECORDED: Final = "a recorded AWS response for an unmodified resource"

BUG_REPORT: Final = "a public bug report about a drift tool"

LIVE_REVERT: Final = "cdk-real-drift's `src/revert`, which reports the results of updates in a real account"

LIVE_DEFAULT: Final = "cdk-real-drift's `src/normalize`, which lists the values of new resources on AWS"

TEMPLATE_REFERENCE: Final = "its entry in the CloudFormation Template Reference"

SCHEMA_DESCRIPTION: Final = "its description in the registry schema"

SCHEMA_DEFAULT: Final = "the `default` keyword of the registry schema"

UNDOCUMENTED: Final = "undocumented; inferred from the property's meaning"
"""The weakest evidence. For example, filters and memberships are assumed to be unordered."""

CDKD_READER: Final = "cdkd's reader, which writes the captures"

CDKD_PROVIDER: Final = "cdkd's provider for the type, whose author tested it against AWS"

ERROR_MESSAGE: Final = "published error messages of the service"

NOT_IN_RESPONSE: Final = "no response of the service API has this field"

DOMAIN_NAMES: Final = "RFC 1034, section 3.1: names are case-insensitive and end at the root"
