# yaml-language-server: $schema=../runbook.schema.json
# See docs/how-to/second-region.md.
title: Switch over to region b and back
description: An operator moves the app to a generated second region and back under load, and must lose nothing.
topology: { second-region: { active: true } }
objectives: { from-topology: true, rpo: 0s }
load: { rate: 20/s, reads: 0.5 }
method:
  - hold: 2s
  - action: { kind: switchover, to: b }
  - wait-for: { event: steady }
  - { hold: 5s, until: recovered }
  - action: failback
  - wait-for: { event: steady }
advice:
  background: >-
    Both regions are healthy, as before planned maintenance. firedrill moves the app to the generated region b under
    load, and then moves it back.
  expected: >-
    Users are interrupted during each move, and no acknowledged write is lost.
  if-it-fails: >-
    A lost write or a broken page usually belongs to a store or a folder that is not replicated. The result names it.
    If the interruption is too long, find the longest step in the report's recovery plan.
  manual-response:
    - Announce the interruption. Let the workers finish their jobs, and stop the app.
    - Wait until the replica has applied every write, and the files have been copied once more.
    - Stop the old primary, and only then promote the replica.
    - Start the app in the other region, and move the users.
