// Templates of the files that `init` creates.

const runbook = `# yaml-language-server: $schema=./runbook.schema.json
# Starter runbook: a region fails and recovers. lose-a-region.md is the plan for the participants.
# README.md lists the commands. All keys are described in firedrill's docs/reference/runbooks.md.
title: Lose \${target}

# Use a parameter as \${...}, quoted if it is inside { }. Override one with: run --set away=1m
parameters:
  target: { default: region of primary, description: The region that is lost }
  away: { default: 20s, description: Duration of the outage }

# The drill uses the topology of --topology or of the running world, or else the default one.

# The drill passes only if it meets these objectives.
objectives: { rto: 10s, rto-first-write: 5s, rpo: 0s }

# The client load, and the definition of normal service.
load: { rate: 50/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99%', p99: '<= 500ms' }

# If one of these conditions is met, the drill stops, rolls back and fails.
abort-when: { no-acks-for: 60s, success-rate: '< 20% for 40s' }

method:
  - hold: 15s
    notes: Have the report of the last game day ready
  - manual: Everybody ready to lose \${target}?
  - fault: { id: outage, kind: power-loss, target: '\${target}' }
  # These steps run in parallel, and the drill waits for both.
  - parallel:
      - hold: \${away}
      - wait-for: { event: write-acked, within: 30s }
        notes: The on-call engineer reports when and how they noticed the outage
  - heal: outage
  - wait-for: { event: resynced, within: 120s }
  - hold: 10s

# Always runs: after success, after a failed step, after an abort, after Ctrl-C.
rollback:
  - heal: outage
  - wait-for: { event: resynced, within: 120s }
  - action: failback
    optional: true
`

const prose = `# lose-a-region: a region loses its network and its power

**Scenario.** Describe the failure and the users it affects.

**Expected behavior.** List the automatic and manual recovery steps in order.

**Who.** Facilitator: … On call: … Observer: … Note taker: …

**Before.** [ ] Everybody knows the time and the channel. [ ] The last report is at hand. [ ] The dry run was read.

**Abort** if … (keep this consistent with \`abort-when\`).

**After.** [ ] The report is archived. [ ] Every finding has an owner and a due date.
`

const readme = `# Our game days

- \`firedrill validate FOLDER/lose-a-region.yaml\` reports errors with line and column.
- \`firedrill run FOLDER/lose-a-region.yaml --dry-run\` prints the steps, their targets and the duration.
- \`firedrill run FOLDER/lose-a-region.yaml\` runs the drill. In CI, add \`--skip-manual\`.
- \`runbook.schema.json\` enables completion in editors; \`firedrill validate --schema\` prints the current schema.
`

export interface StarterFile {
  readonly name: string
  readonly text: string
}

/** @param folder path to show in the example commands @param schema JSON Schema for runbooks */
export function starterFiles(folder: string, schema: string): readonly StarterFile[] {
  return [
    { name: 'lose-a-region.yaml', text: runbook },
    { name: 'lose-a-region.md', text: prose },
    { name: 'runbook.schema.json', text: schema },
    { name: 'README.md', text: readme.replaceAll('FOLDER', () => folder) },
  ]
}
