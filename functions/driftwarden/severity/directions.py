"""Recognize the edits of which a rule's wording is not true. They keep the rule and its level.

For example, any new value in an event pattern is high, but one more alternative drops no event. Each function
is the `untrue_for` of a rule, and gets a changed leaf and the resource's expected properties.
"""

from driftwarden.core.model import Properties
from driftwarden.severity import triggers
from driftwarden.severity.leaf_changes import LeafChange
from driftwarden.severity.values import is_masked, is_narrower, is_unset


def widens_filter(leaf: LeafChange, _declared: Properties) -> bool:
    """Match a filter that gains an alternative, or that no longer tests a field."""
    names = ".".join(map(str, leaf.path))
    if not any(word in names for word in ("Filter", "Pattern", "Prefix")):
        return False
    if leaf.addition_path:
        return leaf.addition_path[-1] == "*" and "anything-but" not in leaf.addition_path
    if "anything-but" in leaf.path:
        return is_unset(leaf.after)
    # One alternative of a list, such as `{"prefix": "a"}`, can have fields that the others lack.
    is_in_alternative = leaf.path[0] == "EventPattern" and "*" in leaf.path[:-1]
    return (leaf.is_cleared and not is_in_alternative) or is_narrower(leaf.after, leaf.before)


def is_in_new_notification(leaf: LeafChange, _declared: Properties) -> bool:
    """Match the filter of a bucket notification that is new as a whole, so that no event is lost."""
    return leaf.addition_path is not None and "Filter" not in leaf.addition_path


def removes_alternative(leaf: LeafChange, _declared: Properties) -> bool:
    """Match a list that loses a value and keeps others."""
    return leaf.path[-1] == "*" and not leaf.is_cleared


def is_logout_url(leaf: LeafChange, _declared: Properties) -> bool:
    """Match a URL to which Cognito sends users after they sign out, without a token."""
    return leaf.path[0] == "LogoutURLs"


def is_other_cluster_log(leaf: LeafChange, _declared: Properties) -> bool:
    """Match a log of an EKS cluster that is not its audit log, such as that of the scheduler."""
    return leaf.path[0] == "Logging" and leaf.before != "audit" and not is_masked(leaf.before)


def is_website_detail(leaf: LeafChange, _declared: Properties) -> bool:
    """Match an error document or a routing rule. Neither turns on a bucket's website."""
    return leaf.path[1:2] in (("ErrorDocument",), ("RoutingRules",))


def is_trail_topic(leaf: LeafChange, _declared: Properties) -> bool:
    """Match the topic that a trail notifies of new log files. The logs stay where they are."""
    return leaf.path[0] == "SnsTopicName"


def raises_number(leaf: LeafChange, _declared: Properties) -> bool:
    """Match a higher count or a longer period."""
    return triggers.increases(leaf.before, leaf.after)


def keeps_more_images(leaf: LeafChange, declared: Properties) -> bool:
    """Match a lifecycle policy that is removed, or that keeps a higher count."""
    if leaf.path[-1] == "countNumber":
        return raises_number(leaf, declared)
    return leaf.path[-1] in ("LifecyclePolicyText", "RegistryId") and is_unset(leaf.after)


def triggers_sooner(leaf: LeafChange, declared: Properties) -> bool:
    """Match an alarm that needs fewer data points, or whose threshold is easier to cross."""
    operator = str(declared.get("ComparisonOperator"))
    name = leaf.path[0]
    if name == "Threshold" and operator.startswith("Less"):
        return triggers.increases(leaf.before, leaf.after)
    is_count = name == "DatapointsToAlarm" or (
        name == "EvaluationPeriods" and "DatapointsToAlarm" not in declared
    )
    if is_count or (name == "Threshold" and operator.startswith("Greater")):
        return triggers.decreases(leaf.before, leaf.after)
    return name == "TreatMissingData" and leaf.after == "breaching"
