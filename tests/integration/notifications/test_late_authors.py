"""CloudTrail shows the author of a critical edit only after its alert."""

import json

import pytest

from tests.support.memory.listed_stacks import SETTINGS, ListedStacks
from tests.support.memory.memory_aws import ACCOUNT
from tests.support.memory.memory_fleet import Alert
from tests.support.scan.cloudtrail_records import build_record, build_role_session

REVOKE = "If this was not expected, first revoke the access of mallory (role Legacy)"


class Shop(ListedStacks):
    """One stack with a pager, which is listed or in a fleet."""

    is_in_fleet = False

    def open_ssh(self, session: str) -> None:
        rule = {"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22, "CidrIp": "0.0.0.0/0"}
        self.account.get("Shop", "Group")["SecurityGroupIngress"].append(rule)
        ranges = {"items": [{"cidrIp": "0.0.0.0/0"}]}
        logged = {"ipProtocol": "tcp", "fromPort": 22, "toPort": 22, "ipRanges": ranges}
        request = {"groupId": "sg-Shop", "ipPermissions": {"items": [logged]}}
        record = build_record("ec2", "AuthorizeSecurityGroupIngress", request)
        self.clock.log_write(record | {"userIdentity": build_role_session("Legacy", ACCOUNT, session)})

    def alert_without_author(self, session: str = "mallory") -> None:
        self.clock.wait(1)
        self.open_ssh(session)
        (alert,) = self.run(0.01, is_scheduled=False)
        assert "Legacy" not in alert["text"]
        assert self.topics.count("urgent") == 1

    def run(self, hours: float = 1, *, is_scheduled: bool = True) -> list[Alert]:
        if not self.is_in_fleet:
            return self.scan(hours=hours)
        alerts = self.clock.run(hours, is_scheduled=is_scheduled)
        return [alert for alert in alerts if alert["topic"] == "alerts"]


@pytest.fixture(params=["listed", "fleet"])
def shop(monkeypatch: pytest.MonkeyPatch, request: pytest.FixtureRequest) -> Shop:
    shop = Shop(monkeypatch, ["Shop"])
    shop.is_in_fleet = request.param == "fleet"
    shop.clock.fields["connections"]["urgentTopicArn"] = SETTINGS["urgentTopicArn"]
    shop.run()
    return shop


def test_author_of_an_open_edit_alerts_once_and_does_not_page(shop: Shop) -> None:
    shop.alert_without_author()

    (alert,) = shop.run()

    assert alert["subject"].startswith("CRITICAL [drift] Shop us-east-1: author found: port 22 is open")
    assert REVOKE in alert["text"]
    assert "changed again" not in alert["text"]
    assert not alert["repeat"], "a subscriber that drops reminders must get it"
    assert shop.run() + shop.run() == []
    assert shop.topics.count("urgent") == 1


def test_reminder_does_not_list_the_edit_twice(monkeypatch: pytest.MonkeyPatch) -> None:
    shop = Shop(monkeypatch, ["Shop"])
    shop.alert_on_every_scan()
    shop.alert_without_author()

    (alert,) = shop.run()

    assert len(alert["findings"]) == 1
    assert REVOKE in alert["text"]


def test_closing_message_names_the_author_and_the_digest_lists_the_edit_once(shop: Shop) -> None:
    shop.alert_without_author()
    shop.redeploy("Shop")

    (alert,) = shop.run()
    digest = shop.send_digest()

    assert alert["subject"].startswith("INFO [ended]")
    assert "was made by mallory (role Legacy)." in alert["text"]
    assert digest
    assert digest["subject"].startswith("INFO [digest]")
    assert digest["text"].count("port 22 is open to the internet") == 1
    assert "by role Legacy" in digest["text"]
    assert [message["text"].count("pages%2Fstatus.html") for message in (alert, digest)] == [1, 1]


def test_author_alerts_once_if_the_closing_message_could_not_name_them(shop: Shop) -> None:
    shop.alert_without_author()
    shop.redeploy("Shop")
    (closure,) = shop.run(0.05, is_scheduled=False)
    assert "Legacy" not in closure["text"]
    pages = shop.topics.count("urgent")

    (alert,) = shop.run()

    assert alert["subject"].startswith("INFO [ended] Shop us-east-1: author found, was: port 22 is open")
    assert "was made by mallory (role Legacy)." in alert["text"]
    assert "revoke the author's access" in alert["text"]
    assert (len(alert["closed"]), alert["findings"]) == (1, [])
    assert shop.run() + shop.run() == []
    assert shop.topics.count("urgent") == pages
    digest = shop.send_digest()
    assert not digest or digest["text"].count("port 22 is open to the internet") == 1


def test_late_author_of_a_high_edit_waits_for_the_digest(shop: Shop) -> None:
    shop.clock.wait(1)
    shop.set_port("Shop", "Legacy")
    assert len(shop.run(0.01, is_scheduled=False)) == 1

    assert shop.run() == []


def test_author_of_any_critical_edit_is_to_be_revoked(monkeypatch: pytest.MonkeyPatch) -> None:
    shop = Shop(monkeypatch, ["Shop"])
    rule = b'[[severity]]\nlogical_id = "Queue"\npath = "*"\nlevel = "critical"\nreason = "payments"\n'
    shop.account.objects["ignore.toml"] = rule
    shop.run()
    shop.clock.wait(1)
    shop.set_timeout("Shop", 60, "Legacy")
    shop.run(0.01)

    (alert,) = shop.run()

    assert "first revoke the access of job (role Legacy)." in alert["text"]


def test_secret_in_the_authors_name_is_masked(shop: Shop, monkeypatch: pytest.MonkeyPatch) -> None:
    secret = "Blue7-Harbor-Quartz-91"
    monkeypatch.setenv("AWS_SESSION_TOKEN", secret)
    shop.alert_without_author(session=secret)

    (alert,) = shop.run()

    assert "was made by *** (role Legacy)." in alert["text"]
    assert secret not in str([shop.account.messages, shop.account.objects])


def test_end_of_the_incident_links_the_status_page(shop: Shop, monkeypatch: pytest.MonkeyPatch) -> None:
    shop.alert_without_author()
    shop.redeploy("Shop")
    requests: list[dict[str, str]] = []
    monkeypatch.setattr(shop.account.pager, "receive", requests.append)

    shop.run()

    (end,) = (json.loads(request["Message"])["email"] for request in requests)
    assert end.count("pages%2Fstatus.html") == 1
