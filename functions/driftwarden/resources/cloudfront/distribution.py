"""Amazon CloudFront distributions, origin access identities and origin access controls."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, Final

from driftwarden.model import ABSENT
from driftwarden.resources.answers import EmptyAnswer
from driftwarden.resources.caution import Caution, becomes, emptied
from driftwarden.resources.comparing import Keyed, Kind
from driftwarden.resources.contexts import Reading, Update
from driftwarden.resources.convert import Converter, each, non_empty, pick
from driftwarden.resources.sources import DEPLOY_TOOL, DOMAIN_NAMES, RECORDED, TERRAFORM
from driftwarden.resources.spec import Call, Prop, ResourceType, Tags, Write, as_is

_GONE = ("NoSuchDistribution",)

_Members = Mapping[str, tuple[str, Converter]]

_SAME: Final = Converter(read=as_is, write=as_is)


def _items(item: Converter = _SAME, *, enabled: bool = False) -> Converter:
    """Build a converter for `{Quantity, Items}` wrappers. One without `Items` is left unchanged.

    With `enabled`, requests also set the wrapper's `Enabled` flag.
    """

    def read(wrapper: Any) -> Any:
        listed = isinstance(wrapper, Mapping) and wrapper.get("Items") is not None
        return each(item)(wrapper["Items"]) if listed else wrapper

    def write(values: Any) -> Any:
        if not isinstance(values, list):
            return values
        said = {"Enabled": bool(values)} if enabled else {}
        return {**said, "Quantity": len(values), "Items": each(item.write)(values)}

    return Converter(read=read, write=write)


def _structure(members: _Members) -> Converter:
    """Build a converter that renames and converts the given fields and copies the rest."""
    back = {ours: (theirs, convert) for theirs, (ours, convert) in members.items()}

    def read(value: Mapping[str, Any]) -> dict[str, Any]:
        made = {}
        for name, member in value.items():
            ours, convert = members.get(name, (name, _SAME))
            made[ours] = convert.read(member)
        return made

    def write(value: Mapping[str, Any]) -> dict[str, Any]:
        made = {}
        for name, member in value.items():
            theirs, convert = back.get(name, (name, _SAME))
            made[theirs] = convert.write(member)
        return made

    return Converter(read=read, write=write)


def _same(**members: Converter) -> _Members:
    return {name: (name, convert) for name, convert in members.items()}


def _read_behavior(behavior: Mapping[str, Any]) -> dict[str, Any]:
    made: dict[str, Any] = _BEHAVIOR(behavior)
    methods = behavior.get("AllowedMethods")
    if isinstance(methods, Mapping) and methods.get("CachedMethods") is not None:
        # CloudFormation has CachedMethods beside AllowedMethods, the API has it inside.
        made["AllowedMethods"] = _items()({k: v for k, v in methods.items() if k != "CachedMethods"})
        made["CachedMethods"] = _items()(methods["CachedMethods"])
    return made


def _write_behavior(behavior: Mapping[str, Any]) -> dict[str, Any]:
    made: dict[str, Any] = _BEHAVIOR.write(behavior)
    cached = made.pop("CachedMethods", None)
    if cached is not None and isinstance(made.get("AllowedMethods"), Mapping):
        made["AllowedMethods"] = made["AllowedMethods"] | {"CachedMethods": cached}
    return made


_BEHAVIORS: Final = Converter(read=_read_behavior, write=_write_behavior)

_BEHAVIOR: Final = _structure(
    _same(
        AllowedMethods=_items(),
        CachedMethods=_items(),
        LambdaFunctionAssociations=_items(),
        FunctionAssociations=_items(),
        TrustedSigners=_items(enabled=True),
        TrustedKeyGroups=_items(enabled=True),
        ForwardedValues=_structure(
            _same(
                Headers=_items(),
                QueryStringCacheKeys=_items(),
                Cookies=_structure(_same(WhitelistedNames=_items())),
            )
        ),
    )
)

_ORIGIN: Final = _structure(
    {
        "CustomHeaders": ("OriginCustomHeaders", _items()),
        "CustomOriginConfig": (
            "CustomOriginConfig",
            _structure({"OriginSslProtocols": ("OriginSSLProtocols", _items())}),
        ),
    }
)


def _read_restriction(restriction: Mapping[str, Any]) -> dict[str, Any]:
    renamed = {"Items": "Locations"}
    return {renamed.get(k, k): v for k, v in restriction.items() if k != "Quantity"}


def _write_restriction(restriction: Mapping[str, Any]) -> dict[str, Any]:
    locations = restriction.get("Locations") or []
    listed = {"Quantity": len(locations)} | ({"Items": locations} if locations else {})
    return {k: v for k, v in restriction.items() if k != "Locations"} | listed


_RESTRICTION: Final = Converter(read=_read_restriction, write=_write_restriction)

_CONFIG: Final = _structure(
    {
        "IsIPV6Enabled": ("IPV6Enabled", _SAME),
        "ViewerCertificate": (
            "ViewerCertificate",
            _structure(
                {
                    "ACMCertificateArn": ("AcmCertificateArn", _SAME),
                    "IAMCertificateId": ("IamCertificateId", _SAME),
                    "SSLSupportMethod": ("SslSupportMethod", _SAME),
                }
            ),
        ),
        **_same(
            Aliases=_items(),
            CacheBehaviors=_items(_BEHAVIORS),
            CustomErrorResponses=_items(),
            DefaultCacheBehavior=_BEHAVIORS,
            Origins=_items(_ORIGIN),
            Restrictions=_structure(_same(GeoRestriction=_RESTRICTION)),
        ),
    }
)


def _found(answer: Any, _: Reading) -> Any:
    if answer.get("DistributionConfig") is None:
        raise EmptyAnswer("cloudfront:GetDistributionConfig", "DistributionConfig")
    return answer["DistributionConfig"]


def _config(config: Mapping[str, Any]) -> Any:
    return _CONFIG({k: v for k, v in config.items() if k != "CallerReference"})


def _over_fresh_one(update: Update, request: dict[str, Any]) -> dict[str, Any]:
    """Merge the changes into the current configuration, because the update replaces all of it.

    The ETag makes the update fail after a concurrent change.
    """
    answer = update.ask("GetDistributionConfig", {"Id": update.id})
    fresh = answer["DistributionConfig"]
    wanted, live = (bag["DistributionConfig"] for bag in (update.desired, update.live))
    config = {k: v for k, v in fresh.items() if not _goes(k, wanted, live)}
    changed = {name: value for name, value in wanted.items() if value != live.get(name, ABSENT)}
    for member, value in _CONFIG.write(changed).items():
        observed = update.record.observed is not None
        config[member] = value if observed else _filled_in(value, fresh.get(member))
    return {**request, "IfMatch": answer["ETag"], "DistributionConfig": config}


def _goes(member: str, wanted: Mapping[str, Any], live: Mapping[str, Any]) -> bool:
    (ours,) = _CONFIG.read({member: {}})
    return ours in live and ours not in wanted


def _filled_in(value: Any, fresh: Any) -> Any:
    """Fill fields that the template omits with current values, because the API requires all of them."""
    if isinstance(value, Mapping) and isinstance(fresh, Mapping):
        stays = {k: v for k, v in fresh.items() if k != "Items" or "Quantity" not in value}
        return {**stays, **{k: _filled_in(v, fresh.get(k)) for k, v in value.items()}}
    if isinstance(value, list) and isinstance(fresh, list):
        known = {_named(item): item for item in fresh}
        return [_filled_in(item, known.get(_named(item))) for item in value]
    return value


def _named(item: Any) -> Any:
    return (item.get("Id") or item.get("PathPattern")) if isinstance(item, Mapping) else ABSENT


def _tags(tags: list[Mapping[str, Any]]) -> list[dict[str, Any]]:
    """Convert tags as cdkd captures them: in API order, without `aws:cdk:` keys."""
    kept = [t for t in tags if t.get("Key") and not t["Key"].startswith("aws:cdk:")]
    return [{"Key": t["Key"], "Value": t.get("Value", "")} for t in kept]


_DISTRIBUTION = Write("UpdateDistribution", {"Id": "{id}"}, style="bare", complete=_over_fresh_one)
_TAGS = Tags(
    "TagResource", "UntagResource", {"Resource": "{arn}"}, pairs_at="Tags.Items", keys_at="TagKeys.Items"
)

DISTRIBUTION = ResourceType(
    name="AWS::CloudFront::Distribution",
    service="cloudfront",
    gone=_GONE,
    calls=(
        Call("GetDistributionConfig", {"Id": "{id}"}, at=_found),
        Call("GetDistribution", {"Id": "{id}"}, at="Distribution.ARN", into="arn", absent=_GONE),
        Call(
            "ListTagsForResource",
            {"Resource": "{arn}"},
            at="Tags.Items",
            into="tags",
            absent=(*_GONE, "NoSuchResource"),
        ),
    ),
    properties={
        "DistributionConfig": Prop(_config, at="main", write=_DISTRIBUTION),
        "DistributionConfig.Aliases": Prop(warn="removed aliases are no longer served"),
        "DistributionConfig.Aliases.*": Prop(kind=Kind.DNS_NAME, evidence=DOMAIN_NAMES),
        "DistributionConfig.CacheBehaviors": Prop(kind=Kind.ORDERED, evidence="CacheBehavior reference"),
        "DistributionConfig.CacheBehaviors.*.FunctionAssociations": Prop(kind=Kind.SET, evidence=TERRAFORM),
        "DistributionConfig.CacheBehaviors.*.LambdaFunctionAssociations": Prop(
            kind=Kind.SET, evidence=TERRAFORM
        ),
        "DistributionConfig.ContinuousDeploymentPolicyId": Prop(
            refuse="a continuous deployment policy links it to another distribution"
        ),
        "DistributionConfig.CustomErrorResponses": Prop(kind=Keyed(("ErrorCode",)), evidence=TERRAFORM),
        "DistributionConfig.DefaultCacheBehavior.FunctionAssociations": Prop(
            kind=Kind.SET, evidence=TERRAFORM
        ),
        "DistributionConfig.DefaultCacheBehavior.LambdaFunctionAssociations": Prop(
            kind=Kind.SET, evidence=TERRAFORM
        ),
        "DistributionConfig.Enabled": Prop(warn=Caution("viewers are no longer served", becomes(False))),
        "DistributionConfig.OriginGroups.Items": Prop(kind=Keyed(("Id",)), evidence=TERRAFORM),
        "DistributionConfig.OriginGroups.Items.*.Members.Items": Prop(
            kind=Kind.ORDERED,
            evidence="CloudFront Developer Guide: the first member of a group is its primary origin",
        ),
        "DistributionConfig.Origins": Prop(kind=Keyed(("Id",)), evidence=TERRAFORM),
        "DistributionConfig.Origins.*.OriginCustomHeaders": Prop(kind=Kind.SET, evidence=TERRAFORM),
        "DistributionConfig.Staging": Prop(refuse="the staging flag can only be set at creation"),
        "DistributionConfig.WebACLId": Prop(
            users_own=True,
            warn="a different web ACL filters requests",
            refuse=Caution("it would lose its web ACL, which a firewall policy may manage", emptied),
            evidence=RECORDED,
        ),
        "Tags": Prop(lambda tags: non_empty()(_tags(tags)), at="tags", write=_TAGS),
    },
    writes=(_DISTRIBUTION, _TAGS),
)


def _over_fresh(operation: str, kind: str) -> Callable[[Update, dict[str, Any]], dict[str, Any]]:
    """Build a finalizer that merges the request into the current configuration and adds its ETag."""
    name = f"{kind}Config"

    def complete(update: Update, request: dict[str, Any]) -> dict[str, Any]:
        answer = update.ask(operation, {"Id": update.id})
        return request | {"IfMatch": answer["ETag"], name: {**answer[kind][name], **request[name]}}

    return complete


_IDENTITY = Write(
    "UpdateCloudFrontOriginAccessIdentity",
    {"Id": "{id}"},
    complete=_over_fresh("GetCloudFrontOriginAccessIdentity", "CloudFrontOriginAccessIdentity"),
)

ORIGIN_ACCESS_IDENTITY = ResourceType(
    name="AWS::CloudFront::CloudFrontOriginAccessIdentity",
    service="cloudfront",
    gone=("NoSuchCloudFrontOriginAccessIdentity",),
    calls=(Call("GetCloudFrontOriginAccessIdentity", {"Id": "{id}"}, at="CloudFrontOriginAccessIdentity"),),
    properties={
        "CloudFrontOriginAccessIdentityConfig": Prop(
            pick("Comment"), empty={}, write=_IDENTITY, unset={"Comment": ""}, evidence=DEPLOY_TOOL
        )
    },
    writes=(_IDENTITY,),
)

_ACCESS_CONTROL: Final = (
    "Name",
    "Description",
    "OriginAccessControlOriginType",
    "SigningBehavior",
    "SigningProtocol",
)

_CONTROL = Write(
    "UpdateOriginAccessControl",
    {"Id": "{id}"},
    complete=_over_fresh("GetOriginAccessControl", "OriginAccessControl"),
)

ORIGIN_ACCESS_CONTROL = ResourceType(
    name="AWS::CloudFront::OriginAccessControl",
    service="cloudfront",
    gone=("NoSuchOriginAccessControl",),
    calls=(Call("GetOriginAccessControl", {"Id": "{id}"}, at="OriginAccessControl"),),
    properties={
        "OriginAccessControlConfig": Prop(
            read=lambda reading: {
                name: reading.get(f"main.OriginAccessControlConfig.{name}", "") for name in _ACCESS_CONTROL
            },
            write=_CONTROL,
            send=as_is,
        ),
        "OriginAccessControlConfig.SigningBehavior": Prop(
            warn=Caution("requests to the origin are no longer signed", becomes("never", "no-override"))
        ),
    },
    writes=(_CONTROL,),
)

TYPES = (DISTRIBUTION, ORIGIN_ACCESS_IDENTITY, ORIGIN_ACCESS_CONTROL)
