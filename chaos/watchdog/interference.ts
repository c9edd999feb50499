// Detects interference with a drill: faults injected by others, and Docker actions that neither a fault nor the provisioner
// explains. Does no I/O; the drill passes in its snapshots.
import { parseFaultTarget } from '#protocol/fault-target.ts'
import type { LedgerEntry } from '#protocol/wan.ts'
import type { FaultRecord } from '#protocol/journal.ts'
import type { Layout } from '#protocol/layout.ts'
import type { SharedClaimType } from '../claims.ts'
import { claimsOf } from '../conflicts.ts'
import { handlerOf } from '../library.ts'
import type { ContainerEvent, FaultSnapshot } from '../proof/snapshot.ts'
import { formatTargetName, regionOf, containersOf, servicesOf, parseOrDefault } from '../proof/targets.ts'

/** The journal's fault kind for each Docker action. */
const kinds = {
  kill: 'docker-kill',
  pause: 'docker-pause',
  update: 'docker-update',
  disconnect: 'docker-disconnect',
  signal: 'docker-signal',
} as const
type DockerAction = keyof typeof kinds

/** Signals that do not terminate a process by default: CHLD, CONT, STOP, TSTP, URG, WINCH. */
const harmlessSignals: ReadonlySet<string> = new Set(['17', '18', '19', '20', '23', '28'])

/** Claim types that explain each Docker action. For example, a memory limit can kill its container. */
const verbsOf: Readonly<Record<'kill' | 'pause' | 'update', readonly string[]>> = {
  kill: ['dead', 'memory'],
  // `power-loss` freezes its containers before it kills them.
  pause: ['paused', 'dead'],
  update: ['cpu', 'memory'],
}

/** Maximum error in converting Docker's timestamps to the WAN's clock. */
const clockToleranceNs = 100_000_000n
/** Actions this close together are grouped, because one Docker command handles its containers sequentially. */
const groupWindowNs = 2_000_000_000n

interface Entry {
  readonly entry: LedgerEntry
  goneNs: bigint | null
  /** Claimed containers that were restarted or resumed externally, and when. */
  readonly freed: Map<string, bigint>
}

/** The kernel can abort a freeze, which is then retried. A pause this soon after an unpause counts as the same pause. */
const pauseRetryWindowNs = 200_000_000n

/** A container's exit is attributed only to signals sent within this time. */
const dyingNs = 60_000_000_000n

interface ExternalAction {
  readonly id: string
  readonly act: DockerAction
  readonly names: string[]
  readonly firstNs: bigint
  lastNs: bigint
  /** Containers that are still affected. */
  readonly left: Set<string>
  ended: { readonly atNs: bigint; readonly why: string } | null
}

interface ContainerHistory {
  /** Signals received since the container started, oldest first. */
  signals: readonly ContainerEvent[]
  networks: readonly string[]
  networksNs: bigint
}

export interface InterferenceListener {
  /** Called when a container exits without a Docker command or a fault to explain it. */
  onDied(name: string, atNs: bigint): void
  /** Called once for each new entry in `faults`. */
  onFound(fault: FaultRecord): void
}

export class InterferenceDetector {
  readonly #layout: Layout
  readonly #drill: string
  readonly #ports: InterferenceListener
  /** Keyed by ID and injection time, because IDs can be reused. */
  readonly #entries = new Map<string, Entry>()
  /** Keys of ledger entries that were removed before the drill began. */
  #before: ReadonlySet<string> | null = null
  readonly #actions: ExternalAction[] = []
  readonly #histories = new Map<string, ContainerHistory>()
  readonly #startedActions = new Map<DockerAction, number>()
  readonly #reported = new Set<string>()
  #clearNs: bigint | null = null
  #blindNs = 0n
  #provisioner: FaultSnapshot['provisioner'] = null
  /** Events that cannot be attributed until the ledger is readable again. */
  readonly #pending: ContainerEvent[] = []

  constructor(layout: Layout, drill: string, ports: InterferenceListener) {
    this.#layout = layout
    this.#drill = drill
    this.#ports = ports
  }

  /** Pass snapshots in order, starting before the load. Faults that ended before the first snapshot are not reported. */
  observe(snapshot: FaultSnapshot): void {
    const { ledger, containers, atNs } = snapshot
    if (ledger !== null) this.#keep(ledger, atNs)
    this.#provisioner = snapshot.provisioner ?? this.#provisioner
    const blindNs = atNs - (this.#clearNs ?? atNs)
    if (blindNs > this.#blindNs) this.#blindNs = blindNs
    if (ledger !== null && containers !== null) this.#clearNs = atNs
    const events = [...this.#pending.splice(0), ...snapshot.events]
    // No fault targets the WAN container, so its events can be attributed without the ledger.
    const isKnown = ({ name }: ContainerEvent): boolean => ledger !== null || name === 'wan'
    this.#pending.push(...events.filter((each) => !isKnown(each)))
    for (const event of events.filter(isKnown)) this.#judge(event)
    this.#compareNetworks(snapshot)
    this.#reportNew()
  }

  #reportNew(): void {
    for (const fault of this.faults) {
      if (this.#reported.has(fault.id)) continue
      this.#reported.add(fault.id)
      this.#ports.onFound(fault)
    }
  }

  /** The longest gap between two complete snapshots. */
  get blindMs(): number {
    return Math.round(Number(this.#blindNs) / 1e6)
  }

  /** Registers one of the drill's own faults, in case the ledger becomes unreadable before the next snapshot. */
  registerOwnFault(entry: LedgerEntry): void {
    if (!this.#entries.has(keyOf(entry))) this.#remember(entry, null)
  }

  #remember(entry: LedgerEntry, goneNs: bigint | null): void {
    const freed = this.#entries.get(keyOf(entry))?.freed ?? new Map<string, bigint>()
    this.#entries.set(keyOf(entry), { entry, goneNs, freed })
  }

  /** Attributes pending events using the last known ledger. This is safe because no fault can be injected while it is down. */
  finish(): void {
    for (const event of this.#pending.splice(0)) this.#judge(event)
    this.#reportNew()
  }

  /** External faults found so far, sorted by start time. */
  get faults(): readonly FaultRecord[] {
    const injected = [...this.#entries.values()].filter(({ entry }) => entry.drill !== this.#drill)
    const all = [...injected.map((each) => recordOfEntry(this.#layout, each)), ...this.#actions.map(recordOfAction)]
    return all.toSorted((left, right) => (BigInt(left.firstNs) < BigInt(right.firstNs) ? -1 : 1))
  }

  #keep({ entries, past }: NonNullable<FaultSnapshot['ledger']>, atNs: bigint): void {
    const known = this.#entries
    const before = (this.#before ??= new Set(past.map(({ entry }) => keyOf(entry))))
    const gone = past.filter(({ entry }) => !before.has(keyOf(entry)))
    for (const { entry, goneNs } of gone) this.#remember(entry, BigInt(goneNs))
    for (const entry of entries) this.#remember(entry, null)
    // A restarted WAN loses its history of removed entries.
    const presentKeys = new Set([...entries, ...gone.map((each) => each.entry)].map(keyOf))
    for (const [key, each] of known) if (!presentKeys.has(key)) each.goneNs ??= atNs
  }

  #inForce({ betweenNs: [earliestNs, latestNs] }: ContainerEvent): readonly Entry[] {
    return [...this.#entries.values()].filter(({ entry, goneNs }) => {
      const fromNs = BigInt(entry.injectedNs) - clockToleranceNs
      return latestNs >= fromNs && (goneNs === null || earliestNs <= goneNs + clockToleranceNs)
    })
  }

  /** Whether a provisioner request explains the event. Only scaling down to standby size kills containers. */
  #isProvisioning({ name, action, betweenNs: [earliestNs, latestNs] }: ContainerEvent): boolean {
    const { hosts = [], orders = [] } = this.#provisioner ?? {}
    return orders.some(
      ({ region, size, orderedNs, doneNs }) =>
        (action === 'update' || (action === 'kill' && size === 'standby')) &&
        hosts.some((host) => name === `${host}.${region}`) &&
        latestNs >= BigInt(orderedNs) - clockToleranceNs &&
        (doneNs === null || earliestNs <= BigInt(doneNs) + clockToleranceNs),
    )
  }

  #isClaimed(event: ContainerEvent, verbs: readonly string[]): boolean {
    if (this.#isProvisioning(event)) return true
    return this.#inForce(event).some(({ entry, freed }) => {
      const isClaimed = claimsOf(this.#layout, entry).some((claim) =>
        verbs.some((verb) => claim === `${verb}:${event.name}`),
      )
      const freedNs = freed.get(event.name)
      return isClaimed && (freedNs === undefined || event.atNs <= freedNs || isInHeal(entry, event))
    })
  }

  /** Whether a heal is restarting this container. Its changes of CPU priority are not external interference. */
  #isRestarting(event: ContainerEvent): boolean {
    return this.#inForce(event).some(
      ({ entry }) => isInHeal(entry, event) && coversContainer(this.#layout, entry, event.name),
    )
  }

  /** Ends a fault's claim on a container that was restarted or resumed by anything other than the fault's own heal. */
  #free(event: ContainerEvent, verb: SharedClaimType): void {
    for (const { entry, freed } of this.#inForce(event))
      if (
        claimsOf(this.#layout, entry).includes(`${verb}:${event.name}`) &&
        !isInHeal(entry, event) &&
        !freed.has(event.name)
      )
        freed.set(event.name, event.atNs)
  }

  #died(event: ContainerEvent, { signals }: ContainerHistory): void {
    const { name, atNs } = event
    const deadly = signals.filter((each) => atNs - each.atNs <= dyingNs && !harmlessSignals.has(each.signal ?? ''))
    const last = deadly.at(-1)
    this.#forgetSignals(name, deadly)
    if (last === undefined) {
      if (!this.#inForce(event).some(({ entry }) => coversContainer(this.#layout, entry, name)))
        this.#ports.onDied(name, atNs)
    } else if (!this.#isClaimed(last, verbsOf.kill)) {
      // `docker stop` sends SIGTERM and then SIGKILL. The action starts with the first signal.
      const first = deadly.find((each) => !this.#isClaimed(each, verbsOf.kill)) ?? last
      this.#do('kill', name, first.atNs, atNs)
    }
  }

  #judge(event: ContainerEvent): void {
    const { name, action, atNs } = event
    const history = this.#historyOf(name)
    if (action === 'kill') {
      history.signals = [...history.signals, event]
      if (!this.#isClaimed(event, verbsOf.kill)) this.#begin('signal', name, atNs, atNs)
    } else if (action === 'die') {
      this.#undo('pause', name, atNs, 'died')
      this.#died(event, history)
    } else if (action === 'start') {
      history.signals = []
      this.#free(event, 'dead')
      this.#undo('kill', name, atNs, 'was started')
    } else if (action === 'pause' && !this.#isClaimed(event, verbsOf.pause)) this.#do('pause', name, atNs, atNs)
    else if (action === 'unpause') {
      this.#free(event, 'paused')
      this.#undo('pause', name, atNs, 'was unpaused')
    } else if (action === 'update' && !this.#isClaimed(event, verbsOf.update) && !this.#isRestarting(event)) {
      this.#undo('update', name, atNs, 'was updated again')
      this.#do('update', name, atNs, atNs)
    }
  }

  /** Docker also emits `disconnect` when a container exits, so compare the networks of the running ones instead. */
  #compareNetworks({ containers, atNs }: FaultSnapshot): void {
    for (const [name, { state, networks }] of containers ?? []) {
      if (state !== 'running' && state !== 'paused') continue
      const history = this.#historyOf(name)
      const hasAllNetworks = history.networks.every((each) => networks.includes(each))
      if (hasAllNetworks) {
        this.#undo('disconnect', name, atNs, 'is attached again')
        history.networks = networks
        history.networksNs = atNs
      } else this.#do('disconnect', name, history.networksNs, atNs)
    }
  }

  #historyOf(name: string): ContainerHistory {
    const before = this.#histories.get(name)
    if (before !== undefined) return before
    const history: ContainerHistory = { signals: [], networks: [], networksNs: 0n }
    this.#histories.set(name, history)
    return history
  }

  #do(act: DockerAction, name: string, firstNs: bigint, lastNs: bigint): void {
    // Docker may emit duplicate events.
    if (this.#isDone(act, name)) return
    const same = this.#actions.findLast((each) => each.act === act)
    if (
      act === 'pause' &&
      same?.ended &&
      same.names.includes(name) &&
      firstNs - same.ended.atNs <= pauseRetryWindowNs
    ) {
      same.ended = null
      same.left.add(name)
    } else if (same?.ended === null && !same.names.includes(name) && firstNs - same.lastNs <= groupWindowNs) {
      same.names.push(name)
      same.left.add(name)
      same.lastNs = lastNs
    } else this.#begin(act, name, firstNs, lastNs)
  }

  #isDone(act: DockerAction, name: string): boolean {
    return this.#actions.some((each) => each.act === act && each.left.has(name))
  }

  #begin(act: DockerAction, name: string, firstNs: bigint, lastNs: bigint): void {
    const number = (this.#startedActions.get(act) ?? 0) + 1
    this.#startedActions.set(act, number)
    // The dot prevents collisions with fault IDs in runbooks.
    const id = `${kinds[act]}.${number}`
    this.#actions.push({ id, act, names: [name], firstNs, lastNs, left: new Set([name]), ended: null })
  }

  /** Drops the records of signals that killed a container, because they are reported as a kill instead. */
  #forgetSignals(name: string, signals: readonly ContainerEvent[]): void {
    const times = new Set(signals.map(({ atNs }) => atNs))
    const rest = this.#actions.filter(
      ({ act, names, firstNs }) => !(act === 'signal' && names[0] === name && times.has(firstNs)),
    )
    this.#actions.splice(0, this.#actions.length, ...rest)
  }

  #undo(act: DockerAction, name: string, atNs: bigint, description: string): void {
    for (const action of this.#actions) {
      if (action.act !== act || !action.left.delete(name)) continue
      if (action.left.size === 0) action.ended = { atNs, why: `container ${name} ${description}` }
    }
  }
}

function keyOf({ id, injectedNs }: LedgerEntry): string {
  return `${id} ${injectedNs}`
}

/** Whether the container is in the fault's target, so that the fault may explain its exit. */
function coversContainer(layout: Layout, { target }: LedgerEntry, name: string): boolean {
  const read =
    parseFaultTarget(target).form === 'region'
      ? () => containersOf(layout, regionOf(layout, target))
      : () => servicesOf(layout, target)
  return parseOrDefault(read, []).some((each) => formatTargetName(each) === name)
}

/** Whether the event happened while the fault was being healed. */
function isInHeal({ healing, healingNs }: LedgerEntry, { betweenNs: [, latestNs] }: ContainerEvent): boolean {
  return healing === true && (healingNs === undefined || latestNs >= BigInt(healingNs) - clockToleranceNs)
}

type FaultRecordFields = Pick<FaultRecord, 'id' | 'kind' | 'target' | 'firstNs' | 'proof' | 'healProof'> & {
  readonly lastNs: string
  readonly healedNs: string | null
  readonly healBeganNs: string | null
  readonly momentary: boolean
}

/** Uses the schema's key order, so that the record is identical after being written and parsed. */
function recordOf(fields: FaultRecordFields): FaultRecord {
  const { id, kind, target, firstNs, lastNs, proof, healedNs, healProof, healBeganNs, momentary } = fields
  const ofDrill = { background: false, outside: true }
  const times = { firstNs, lastNs, proof, healedNs, healProof, healBeganNs }
  return { id, kind, target, ...ofDrill, ...times, momentary, backNs: null, endedNs: null, endedBy: null, blindMs: 0 }
}

function recordOfEntry(layout: Layout, { entry, goneNs, freed }: Entry): FaultRecord {
  const { id, kind, target, injectedNs, expiresNs, healingNs } = entry
  const isEndedByWan = parseOrDefault(() => handlerOf(kind).endsBy === 'the WAN', false)
  const containers = claimsOf(layout, entry).filter((hold) => /^(dead|paused):/.test(hold))
  const lastFreed = [...freed].toSorted(([, left], [, right]) => (left < right ? -1 : 1)).at(-1)
  const byHand = lastFreed !== undefined && freed.size === containers.length ? lastFreed : null
  const ends = [
    healingNs,
    goneNs?.toString(),
    isEndedByWan && goneNs !== null ? expiresNs : undefined,
    byHand?.[1].toString(),
  ]
  const [first] = ends.filter((each) => each !== undefined).toSorted((left, right) => compareNs(left, right))
  return recordOf({
    id,
    kind,
    target,
    firstNs: injectedNs,
    lastNs: injectedNs,
    proof: 'it was in the ledger',
    healedNs: byHand?.[1].toString() ?? goneNs?.toString() ?? null,
    healProof:
      byHand !== null
        ? `container ${byHand[0]} was restored externally`
        : goneNs === null
          ? null
          : 'it was removed from the ledger',
    healBeganNs: first ?? null,
    momentary: false,
  })
}

function recordOfAction({ id, act, names, firstNs, lastNs, ended }: ExternalAction): FaultRecord {
  const isMoment = act === 'signal'
  const endNs = isMoment ? firstNs.toString() : (ended?.atNs.toString() ?? null)
  return recordOf({
    id,
    kind: kinds[act],
    target: names.join(', '),
    firstNs: firstNs.toString(),
    lastNs: lastNs.toString(),
    proof: 'reported by Docker',
    healedNs: endNs,
    healProof: isMoment ? 'it was instantaneous' : (ended?.why ?? null),
    healBeganNs: endNs,
    momentary: isMoment,
  })
}

function compareNs(left: string, right: string): number {
  return BigInt(left) < BigInt(right) ? -1 : 1
}
