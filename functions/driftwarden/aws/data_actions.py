"""Read actions that return a customer's data or issue credentials, and that the default role therefore lacks.

IAM ignores the case of action names, and some registry schemas write `s3:getObject`.
"""

import re
from typing import Final

DATA_READ_ACTION: Final = re.compile(
    r"[\w-]+:Get(?:Object\w*|Item|SecretValue|\w*Token|StreamKey|Content"
    r"|DataAccess|\w*Credentials|ParametersForImport)",
    re.IGNORECASE,
)
"""These are left out of the permissions of Cloud Control's read handlers.

A schema can list more than its handler calls. That of `AWS::Glue::Table` lists `lakeformation:GetDataAccess`,
which issues credentials for the table's files in S3 (Lake Formation Developer Guide, "Underlying data access
control"). The published read handler calls only `GetTable` (aws-cloudformation-resource-providers-glue).
"""

OPT_IN_ACTIONS: Final = frozenset(
    {"cases:GetCase", "cases:SearchRelatedItems", "cognito-idp:AdminGetUser", "s3express:CreateSession"}
)
"""A few types need these, and `extra_read_actions` can add them."""


def is_data_action(action: str) -> bool:
    """Return whether the default role lacks an action on purpose."""
    named = {name.lower() for name in (*OPT_IN_ACTIONS, "kms:Decrypt")}
    return action.lower() in named or DATA_READ_ACTION.fullmatch(action) is not None
