"""Arranges the due updates and reminders into the messages of each route, with pages first."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

from driftwarden.core.grouping import group_by
from driftwarden.notifications.causes import Route, Update
from driftwarden.notifications.grouping import Message, group_updates
from driftwarden.notifications.incidents import name_page
from driftwarden.notifications.situation import Situation

_ALL_OWNERS: Final = ""
"""The `Message.owner` on a route that all owners share."""


def build_messages(
    due: Sequence[Update], reminders: Sequence[Message], situation: Situation
) -> Iterator[Message]:
    """Yield the messages of each route. Those of all owners share the urgent topic and chat."""
    by_route = group_by(due, lambda update: update.route)
    for page in _group_news(Route.URGENT, _ALL_OWNERS, by_route.get(Route.URGENT, []), situation):
        yield name_page(page, situation.fleet)
    for route in (Route.CHAT, Route.TOPIC):
        news = by_route.get(route, [])
        own_reminders = [reminder for reminder in reminders if reminder.route is route]
        if not situation.fleet and own_reminders:
            yield from _join_reminder(route, news, own_reminders[0])
            continue
        by_owner = {_ALL_OWNERS: news}
        if route is Route.TOPIC:
            by_owner = group_by(news, lambda update: update.owner)
        for owner, own in by_owner.items():
            yield from _group_news(route, owner, own, situation)
        yield from own_reminders


def _join_reminder(route: Route, news: Sequence[Update], reminder: Message) -> Iterator[Message]:
    """A listed stack has one alert for what is new and what is still open."""
    # What the topic is reminded of can be news for chat.
    news_ids = {update.id for update in news if route is Route.CHAT}
    still_open = [update for update in reminder.updates if update.id not in news_ids]
    for message in group_updates(route, reminder.owner, (*news, *still_open)):
        has_reminder = any(update.change == "unchanged" for update in message.updates)
        if has_reminder:
            yield replace(message, interval=reminder.interval)
        else:
            yield message


def _group_news(route: Route, owner: str, updates: list[Update], situation: Situation) -> Iterator[Message]:
    """Yield the messages for news. What a fleet's first scans found shares one message, the inventory."""
    inventory = []
    others = []
    for update in updates:
        if situation.is_in_inventory(update):
            inventory.append(update)
        else:
            others.append(update)

    yield from group_updates(route, owner, others)
    if inventory:
        stacks = situation.watched_stacks
        accounts = {stack.account for stack in stacks}
        yield Message(
            route,
            owner,
            "inventory",
            inventory,
            watched_stack_count=len(stacks),
            watched_account_count=len(accounts),
        )
