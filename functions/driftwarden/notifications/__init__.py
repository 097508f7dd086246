"""Sends what scans and discovery have stored.

`updates` compares the facts with what was sent, `policy` decides which messages are due, and `delivery`
publishes and records them. The first two do no I/O. `alert/` renders a message, `digest/` queues changes and
builds the daily digest, and `sinks/` has the destinations.

Scans, discovery and integrations only store facts: findings, problems and notices. Each stored object keeps
what was sent apart from them, under `sent`.

A finding gets a revision when a scan confirms a change. Suppose that port 22 is opened (revision 1) and
closed (revision 2) while SNS is down. `sent` has neither, so the next delivery still sends revision 1 as
critical.

Each message to the urgent topic opens an incident (`incidents.py`). `deliver` stores it before it publishes
the message, so a retry has the same name. It sends the end once no member is urgent (`urgent.py`). If S3
rejects an incident, the scan lease or the histories of its stacks keep it until the next delivery.

A revision also records its author. `AuthorFinder` in `cloudtrail/attribution/` is the only lookup, and
the `who` of reports and alerts is derived from its result. `timing.py` alone decides between an alert and the
digest. It uses the authors in the `sent` of the fleet, or of the listed stack and its `AccountFacts`
(`known_authors.py`).

`sent` has the last alerts of each route: the topic, chat and the urgent topic. A route that fails gets what
it missed later, and the others get nothing twice. A notice waits for chat for only one day.

`alert/build.py` describes each message as an `AlertDocument`. That is the JSON body, and the email, chat and
the urgent message are rendered from it alone.

The caller says which kind of sender it is (`Situation`). The scanner of a listed stack calls `deliver` after
each scan. For a fleet, the coordinator calls it at the end of a run, and when a scan between runs has sent a
request to the alerts queue. If a function cannot store a fact, it calls `deliver` with the unsaved facts. The
approval gate sends its own messages.

These files decide between an alert and the digest:

- How severe is it? `severity/classify.py`.
- Is it a new value or an end, and who made it? `apply_scan` in `findings/lifecycle.py`, and
  `findings/authors/recording.py`
- Is it held? For a deploy: `findings/tracking/revisions.py`. For CloudTrail: `findings/authors/waiting.py`.
  For the same edit in another stack: `notifications/holds.py`.
- Alert or digest? `TimingClassifier._judge` in `notifications/timing.py`. `changes.py` beside it defines the
  flags that it reads, and `policy.py` combines the result with the holds.
- Has this tool alerted before, and when is it forgotten? `notifications/known_authors.py`, and
  `_resets_authors` in `changes.py`
- Does the pager get it too? `notifications/urgent.py`
"""
