"""Schedule expression validation and interval computation."""

from datetime import date

import pytest
import time_machine

from driftwarden_cdk.config.cron import compute_max_interval

HOUR, DAY = 60, 24 * 60


@pytest.mark.parametrize(
    ("expression", "minutes"),
    [
        ("rate(5 minutes)", 5),
        ("rate(1 hour)", HOUR),
        ("rate(10 days)", 10 * DAY),
        ("cron(0 6 * * ? *)", DAY),
        ("cron(0/15 * * * ? *)", 15),
        ("cron(0 8-18/2 ? * MON-FRI *)", 2 * DAY + 14 * HOUR),
        ("cron(0 6 ? * SUN *)", 7 * DAY),
        ("cron(0 6 ? * 2#1 *)", 35 * DAY),
        ("cron(0 6 ? * 6L *)", 35 * DAY),
        ("cron(0 6 L * ? *)", 31 * DAY),
        ("cron(0 6 1 * ? *)", 31 * DAY),
        ("cron(0 6 1W * ? *)", 33 * DAY),
        ("cron(0 6 31 * ? *)", 61 * DAY),
        ("cron(0 6 1 JAN,jul ? *)", 184 * DAY),
        ("cron(0 6 29 2 ? *)", 1461 * DAY),
        ("cron(30 6,18 * * ? *)", 12 * HOUR),
        ("cron(0 20-2 * * ? *)", 18 * HOUR),
        ("cron(0 6 ? * L *)", 7 * DAY),
        ("cron(0 6 LW * ? *)", 33 * DAY),
    ],
)
def test_max_interval(expression: str, minutes: int) -> None:
    assert compute_max_interval(expression) == minutes


@pytest.mark.parametrize(
    ("expression", "message"),
    [
        ("cron(60 6 * * ? *)", "minute value '60'"),
        ("cron(0 24 * * ? *)", "hour value '24'"),
        ("cron(0 6 0 * ? *)", "day-of-month value '0'"),
        ("cron(0 6 * 13 ? *)", "month value '13'"),
        ("cron(0 6 * FOO ? *)", "month value 'FOO'"),
        ("cron(0 6 ? * 0 *)", "day-of-week value '0'"),
        ("cron(0 6 * * * *)", "One must be a question mark"),
        ("cron(0 6 ? * ? *)", "One must be a question mark"),
        ("cron(0 6 * * ? 1969)", "year value '1969'"),
        ("cron(0 6 * * ? 2001)", "never or only once"),
        ("cron(0 6 30 2 ? *)", "never or only once"),
        ("cron(0 6 ? * MON#6 *)", "day-of-week value 'MON#6'"),
        ("cron(0/0 6 * * ? *)", "step must be positive"),
        ("cron(0 6 * * ?)", "6 required, 5 provided"),
        ("cron(0 ٣ * * ? *)", "hour value '٣'"),
        ("rate(0 minutes)", "write rate"),
        ("hourly", "write rate"),
    ],
)
def test_invalid_expression_error_names_field(expression: str, message: str) -> None:
    with pytest.raises(ValueError) as raised:
        compute_max_interval(expression)
    assert message in str(raised.value)


@time_machine.travel(date(2050, 6, 1))
def test_schedules_are_evaluated_from_today() -> None:
    assert compute_max_interval("cron(0 6 * * ? 2050)") == DAY
    with pytest.raises(ValueError, match="never or only once"):
        compute_max_interval("cron(0 6 * * ? 2030)")
