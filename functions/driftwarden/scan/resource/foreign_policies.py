"""Check the documents of the managed policies that other stacks attach, since no scanner may watch those.

If stack B attaches its policy to a role of stack A, the role's extra policy is suppressed as B's (foreign).
Someone could edit that policy to give the role more access, so the suppression needs an unchanged document.
"""

from dataclasses import replace
from functools import partial
from typing import Any, Final

from botocore.exceptions import BotoCoreError, ClientError

from driftwarden.aws.error_codes import format_aws_error
from driftwarden.aws.errors import find_fault
from driftwarden.aws.failures import log_failure
from driftwarden.compare.owners.foreign_values import check_policy
from driftwarden.core.difference import Difference
from driftwarden.core.findings import Gap, SuppressionKind
from driftwarden.core.formatting.names import format_stack_name
from driftwarden.properties.canonical.document import try_parse_json
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.read.access import ReadAccess

_TYPE: Final = "AWS::IAM::ManagedPolicy"
_DOCUMENT: Final = "PolicyDocument"


def check_foreign_policies(
    differences: list[Difference], access: ReadAccess, context: ComparisonContext
) -> tuple[list[Difference], list[Gap]]:
    """End the suppression of each attached policy whose document is not known to be as its stack declares.

    Returns:
        The differences in order, and a gap for each document that could not be read.
    """
    checked = []
    gaps = []
    for item in differences:
        if not _is_foreign_policy(item):
            checked.append(item)
            continue
        try:
            checked.append(_check_document(item, access, context))
        except (BotoCoreError, ClientError) as error:
            if isinstance(error, ClientError):
                log_failure(f"iam:{error.operation_name}", error)
            reason = (
                f"the document of another stack's policy was not read ({format_aws_error(error)}). Reading "
                "it needs iam:GetPolicy and iam:GetPolicyVersion"
            )
            checked.append(item)
            gaps.append(Gap(path=item.path, reason=reason, fixable=True, fault=find_fault(error, "iam")))
    return checked, gaps


def _is_foreign_policy(item: Difference) -> bool:
    is_foreign = item.suppression is not None and item.suppression.kind is SuppressionKind.OTHER_STACK
    return is_foreign and item.path[0] == "ManagedPolicyArns"


def _check_document(item: Difference, access: ReadAccess, context: ComparisonContext) -> Difference:
    owners = (other for other in context.other_stacks.find_by_type(_TYPE) if other.physical_id == item.live)
    if (owner := next(owners, None)) is None:
        return item

    document = access.observation.fetch(owner.physical_id, partial(_read_document, access, owner.physical_id))
    is_as_declared = check_policy(owner, document, context)
    if is_as_declared.is_yes:
        return item

    # Imported lazily because most scans find no drift.
    from driftwarden.severity.classify import classify_change

    edit = Difference(
        path=(_DOCUMENT,), expected=try_parse_json(owner.properties.get(_DOCUMENT)), live=document
    )
    return replace(
        item,
        suppression=None,
        is_foreign=is_as_declared,
        owner_stack=format_stack_name(owner.stack),
        severity=classify_change(edit, _TYPE),
    )


def _read_document(access: ReadAccess, arn: str) -> Any:
    policy = access.request("iam", "GetPolicy", {"PolicyArn": arn}, access.region)["Policy"]
    request = {"PolicyArn": arn, "VersionId": policy["DefaultVersionId"]}
    return access.request("iam", "GetPolicyVersion", request, access.region)["PolicyVersion"]["Document"]
