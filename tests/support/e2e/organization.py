"""An organization on the emulator, with the management account's stack and those of its stack sets."""

import json
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from scripts.emulator.assembly import create_stack
from scripts.emulator.server import Emulator

ORGANIZATION: Final = "o-abcdefghij"
MANAGEMENT: Final = "999988887777"
PRODUCTION: Final = "555566667777"
"""The only account below the root's unit."""
SANDBOX: Final = "666677778888"


@dataclass(frozen=True, slots=True, kw_only=True)
class Organization:
    """The hub, the management account and two members."""

    hub: Emulator
    root: str
    unit: str

    @classmethod
    def create(cls, hub: Emulator) -> Organization:
        client = hub.for_account(MANAGEMENT).client("organizations")
        for account in (hub.account, PRODUCTION, SANDBOX):
            client.invite_account_to_organization(Target={"Id": account, "Type": "ACCOUNT"})
        root = client.list_roots()["Roots"][0]["Id"]
        unit = client.create_organizational_unit(ParentId=root, Name="Production")["OrganizationalUnit"]["Id"]
        client.move_account(AccountId=PRODUCTION, SourceParentId=root, DestinationParentId=unit)
        return cls(hub=hub, root=root, unit=unit)

    def install(self, assembly: Path) -> None:
        """Create the management account's stack. MiniStack cannot run service-managed stack sets."""
        template = load_template(assembly, "organization")
        given = {
            "HubAccountId": self.hub.account,
            "HubRegion": self.hub.region,
            "RootId": self.root,
            "ForwardingRegions": self.hub.region,
            "CliPrincipalArns": "",
        }
        resources = template["Resources"]
        names = [name for name, item in resources.items() if item["Type"] == "AWS::CloudFormation::StackSet"]
        stack_sets = [resources.pop(name)["Properties"] for name in names]
        deploy_template(self.hub.for_account(MANAGEMENT), "driftwarden-organization", template, **given)
        for stack_set in stack_sets:
            self._create_instances(stack_set, given)

    def _create_instances(self, stack_set: dict[str, Any], given: dict[str, str]) -> None:
        def resolve(value: Any) -> str:
            return given[value["Ref"]] if isinstance(value, dict) else value

        parameters = {
            item["ParameterKey"]: resolve(item["ParameterValue"]) for item in stack_set["Parameters"]
        }
        (group,) = stack_set["StackInstancesGroup"]
        (target,) = map(resolve, group["DeploymentTargets"]["OrganizationalUnitIds"])
        # A stack set skips the management account.
        for account in {self.root: (self.hub.account, PRODUCTION, SANDBOX), self.unit: (PRODUCTION,)}[target]:
            name, body = f"StackSet-{stack_set['StackSetName']}", json.loads(stack_set["TemplateBody"])
            deploy_template(self.hub.for_account(account), name, body, **parameters)


def load_template(assembly: Path, stage: str) -> dict[str, Any]:
    """Return a template that users deploy by hand, such as that of the stage `member`."""
    (path,) = assembly.glob(f"assembly-{stage}/*.template.json")
    return json.loads(path.read_text())


def deploy_template(account: Emulator, name: str, template: dict[str, Any], **parameters: str) -> None:
    path, bucket = account.folder / f"{name}.json", f"templates-{account.account}"
    path.write_text(json.dumps(template))
    account.client("s3").create_bucket(Bucket=bucket)
    create_stack(account, name, path, bucket, **parameters)
