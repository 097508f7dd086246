"""One case for each kind of access that is held outside a resource's properties."""

from tests.support.reverts.child_cases import OTHER_ACCOUNT, Client, Steps, arn, case, policy


@case("Members", "high")
def group_member(client: Client) -> Steps:
    client("iam").create_group(GroupName="admins")
    yield "IAM::Group", "admins", {}
    client("iam").create_user(UserName="Eve")
    client("iam").add_user_to_group(GroupName="admins", UserName="Eve")
    yield "IAM::UserToGroupAddition", "id", {"GroupName": "Admins", "Users": ["eve"]}


@case("AclGrants", "critical")
def public_bucket_acl(client: Client) -> Steps:
    client("s3").create_bucket(Bucket="files", ACL="public-read")
    yield "S3::Bucket", "files", {"AccessControl": "PublicRead"}
    everyone = "uri=http://acs.amazonaws.com/groups/global/AllUsers"
    client("s3").put_bucket_acl(Bucket="files", GrantRead=everyone, GrantWrite=everyone)


@case("AclGrants", "high")
def shared_bucket_acl(client: Client) -> Steps:
    client("s3").create_bucket(Bucket="files")
    yield "S3::Bucket", "files", {}
    owner = client("s3").get_bucket_acl(Bucket="files")["Owner"]["ID"]
    client("s3").put_bucket_acl(Bucket="files", GrantFullControl=f"id={owner}", GrantRead=f"id={'ab' * 32}")


@case("Permissions", "critical")
def layer_permission(client: Client) -> Steps:
    layer = client("lambda").publish_layer_version(LayerName="lib", Content={"ZipFile": b"x"})[
        "LayerVersionArn"
    ]
    yield "Lambda::LayerVersion", layer, {}
    client("lambda").add_layer_version_permission(
        LayerName="lib", VersionNumber=1, StatementId="all", Action="lambda:GetLayerVersion", Principal="*"
    )
    yield "Lambda::LayerVersionPermission", f"{layer}#all", {"LayerVersionArn": layer}


@case("IdentityPolicies", "critical")
def identity_policy(client: Client) -> Steps:
    client("sesv2").create_email_identity(EmailIdentity="example.com")
    yield "SES::EmailIdentity", "example.com", {}
    client("sesv2").create_email_identity_policy(
        EmailIdentity="example.com", PolicyName="send", Policy=policy("ses:SendEmail")
    )


@case("ResourcePolicy", "critical")
def authority_policy(client: Client) -> Steps:
    settings = {
        "KeyAlgorithm": "RSA_2048",
        "SigningAlgorithm": "SHA256WITHRSA",
        "Subject": {"CommonName": "a"},
    }
    authority = client("acm-pca").create_certificate_authority(
        CertificateAuthorityConfiguration=settings, CertificateAuthorityType="ROOT"
    )["CertificateAuthorityArn"]
    client("acm-pca").update_certificate_authority(CertificateAuthorityArn=authority, Status="ACTIVE")
    yield "ACMPCA::CertificateAuthority", authority, {}
    client("acm-pca").put_policy(ResourceArn=authority, Policy=policy("acm-pca:*", OTHER_ACCOUNT))
    yield "RAM::ResourceShare", "share", {"ResourceArns": [authority], "Principals": [OTHER_ACCOUNT]}


@case("AccessEntries", "high")
def access_entry(client: Client) -> Steps:
    for role in ("aws-service-role/eks.amazonaws.com/AWSServiceRoleForAmazonEKS", "creator"):
        client("eks").create_access_entry(clusterName="shop", principalArn=arn("iam", f"role/{role}"))
    yield "EKS::Cluster", "shop", {}
    client("eks").create_access_entry(clusterName="shop", principalArn=arn("iam", "role/eve"))
    yield "EKS::AccessEntry", "id", {"ClusterName": "shop", "PrincipalArn": arn("iam", "role/eve")}


@case("Filters", "high")
def finding_filter(client: Client) -> Steps:
    client("guardduty").create_filter(DetectorId="d1", Name="saved", Action="NOOP", FindingCriteria={})
    yield "GuardDuty::Detector", "d1", {}
    client("guardduty").create_filter(DetectorId="d1", Name="quiet", Action="ARCHIVE", FindingCriteria={})
    yield "GuardDuty::Filter", "d1|quiet", {"DetectorId": "d1"}


_LIST = {
    "DetectorId": "d1",
    "Name": "mine",
    "Format": "TXT",
    "Location": "s3://other/a.txt",
    "Activate": True,
}


@case("TrustedIpLists", "high")
def trusted_ips(client: Client) -> Steps:
    yield "GuardDuty::Detector", "d1", {}
    client("guardduty").create_ip_set(**_LIST)
    yield "GuardDuty::IPSet", "mine|d1", {"DetectorId": "d1"}


@case("TrustedEntityLists", "high")
def trusted_entities(client: Client) -> Steps:
    yield "GuardDuty::Detector", "d1", {}
    client("guardduty").create_trusted_entity_set(**_LIST)
