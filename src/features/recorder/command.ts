import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { basename } from 'node:path'
import { createInterface } from 'node:readline'
import { type Command, Option } from 'commander'
import { healFault } from '#chaos/inject.ts'
import { injectManualFault, parseFaultArguments } from '#plan/runbook/manual-fault.ts'
import { topologyName } from '#plan/runbook/project.ts'
import { isWholeTopology, loadTopology } from '#plan/topology/topology-file.ts'
import { type Definition, reloadDefinition } from '#compose/load/definition.ts'
import type { ComposeWorld } from '#compose/health.ts'
import { describeExchange, type Exchange, isReading, type Markers, type Recording, sends } from './exchange.ts'
import { explainMissingMarker, requireMarker } from './failures.ts'
import { type Alias, findFrontends, type Frontend, type FrontendOptions } from './frontend.ts'
import { type Archive, readArchive, recordingOf } from './har.ts'
import { RecordingProxy } from './proxy.ts'
import { recordWorkload } from './record-workload.ts'
import { changesOfVisit, textsToFind } from './proof.ts'
import { setupNameOf } from './save.ts'
import { listStoredData } from './stored-data.ts'
import { readVisit, saveVisit, visitFileOf } from './saved-visit.ts'
import { type ComposeTopology, hasHttpWorkload } from '#compose/topology.ts'
import { EnvironmentError, reasonOf } from '#util/errors.ts'
import { displayPath } from '#util/files.ts'
import { newKey } from '#util/keys.ts'
import { throwIfInterrupted } from '#util/wait.ts'
import { showStep } from '#world/host/progress.ts'
import { markChanged } from '#world/reset/data-state.ts'
import type { ContainerWorld } from '#world/running-world.ts'
import { firedrill } from '#world/host/checkout.ts'
import { formatTopologyFlag, nextStepHint } from '#cli/next-step.ts'
import { addTopologyFile } from '#cli/options/topology-options.ts'
import { canPrompt, promptYesNo } from '#cli/output/prompt.ts'
import {
  createInterruptSignal,
  formatWorldFlag,
  hostConfig,
  integerParser,
  print,
  printNotice,
  stillRunningHint,
  worldOption,
} from '#cli/shared.ts'
import { addRecreateOption, type RecreateOptions, WorldManager } from '#cli/target/world-manager.ts'

interface RecordOptions extends RecreateOptions, FrontendOptions {
  readonly world: string
  readonly topology?: string
  readonly port?: number
  readonly marker?: string
  readonly updateMarker?: string
  readonly har?: string
  readonly again?: boolean
}

/**
 * Validates a marker, the word that identifies the user's write among the recorded requests. It must be long enough
 * not to match by chance, and have no characters that an encoding would change.
 */
function parseMarker(text: string): string {
  if (/^[\w-]{6,}$/.test(text)) return text
  throw new EnvironmentError('a marker must be one word of at least 6 letters or digits that appears nowhere else')
}

function markersOf(options: RecordOptions, saved: Markers | undefined): Markers {
  const marker = options.marker ?? saved?.marker ?? newKey()
  const editMarker = options.updateMarker ?? saved?.editMarker ?? newKey()
  const [first, second] = [marker.toLowerCase(), editMarker.toLowerCase()]
  if (!first.includes(second) && !second.includes(first)) return { marker, editMarker }
  throw new EnvironmentError('one of --marker and --update-marker contains the other; choose two unrelated words')
}

function parseAlias(text: string, earlier: readonly Alias[] = []): readonly Alias[] {
  const [, host, service] = /^([\w.-]+(?::\d+)?|\[[\da-f:]+\](?::\d+)?)(?:=(.+))?$/i.exec(text) ?? []
  if (host !== undefined) return [...earlier, { host: host.toLowerCase(), service }]
  throw new EnvironmentError('--alias must be a host without a scheme, such as app.example.com or localhost:3000=api')
}

export function registerRecord(program: Command): void {
  const command = program
    .command('record')
    .description('record a visit in the browser, as the workload and its setup')
    .argument(
      '[command...]',
      'after --, a program that uses the app instead; it gets FIREDRILL_URL, FIREDRILL_MARKER and FIREDRILL_UPDATE',
    )
    .option(
      '--service <name>',
      'the app to open, as SERVICE or SERVICE:PORT (default: the proxy or app that users reach)',
    )
    .option(
      '--alias <host>',
      "an address in the app's pages that must lead to the world, as HOST or HOST=SERVICE (repeatable)",
      parseAlias,
    )
    .option('--port <number>', 'the local port (default: a free one)', integerParser('--port', 1, 65_535))
    .option('--marker <word>', 'the word that you save in the app (default: generated and printed)', parseMarker)
    .option('--update-marker <word>', 'the word that you save in an edit (default: generated and printed)', parseMarker)
    .addOption(
      new Option('--har <file>', "read the visit from a browser's HAR file; needs --marker").conflicts([
        'port',
        'alias',
      ]),
    )
    .addOption(
      new Option('--again', 'derive the workload from the saved visit, without a browser').conflicts([
        'har',
        'port',
        'alias',
        'service',
      ]),
    )
    .option('--yes', 'replace an existing workload, and confirm --recreate or --restore, without prompting')
    .addOption(worldOption())
  addRecreateOption(addTopologyFile(command)).action(record)
}

async function record(command: readonly string[], options: RecordOptions): Promise<void> {
  if (options.har !== undefined && (options.marker === undefined || command.length > 0))
    throw new EnvironmentError(
      '--har takes no command, and needs --marker with the word that you saved during the visit',
    )
  if (options.again && command.length > 0)
    throw new EnvironmentError('--again takes no command, because it uses the saved visit; remove one of them')
  const definition = await loadRecordable(options.topology)
  const visitFile = visitFileOf(definition.file.path)
  const saved = options.again ? await readVisit(visitFile) : undefined
  if (saved !== undefined) refuseSecondSetup(definition, saved)
  const markers = markersOf(options, saved)
  const archive = options.har === undefined ? undefined : await readArchive(options.har, markers)
  const visit = new Visit(command, markers, options.port ?? 0)
  const interrupted = createInterruptSignal(
    'stopping without saving a workload',
    (name) => name === 'SIGINT' && visit.finish(),
  )
  await confirmReplacement(definition, options, interrupted)

  await using manager = await WorldManager.open({
    ...options,
    interrupted,
    doing: 'record',
    purpose: 'drill',
    withoutWorkload: true,
  })
  const ready = { isNew: false, signal: manager.signal, say: printNotice }
  const restore = async (): Promise<ComposeWorld> => {
    const restored: ContainerWorld = await manager.restore(definition.topology)
    await markChanged(restored)
    return restored as ComposeWorld
  }
  let world = await restore()
  let isSaved = saved !== undefined
  try {
    let recording: Recording
    if (saved === undefined) {
      const frontends = await findFrontends(world, definition, options, ready)
      const listData = (texts: readonly string[]) =>
        listStoredData({ world, definition, texts, signal: manager.signal })
      const before = archive ? undefined : await showStep('List the data before the visit', () => listData([]))
      recording = await (archive
        ? importArchive(archive, options.service === undefined ? frontends : [frontends[0]])
        : visit.record(world, frontends, manager.signal))
      isSaved = await keepVisit(visitFile, recording)
      if (before !== undefined && !manager.signal.aborted) {
        const texts = textsToFind(recording)
        const after = await showStep('List the data after the visit', () => listData(texts))
        recording = { ...recording, stored: changesOfVisit(recording, before, after) }
        if (isSaved) await saveVisit(visitFile, recording)
      }
    } else recording = { ...saved, ...markers }
    manager.signal.throwIfAborted()
    visit.requireComplete()
    requireMarker(recording)
    // Restore the world before the replay, so that the workload cannot depend on data created during the visit.
    if (archive === undefined && saved === undefined) world = await restore()
    const whileFrozen = <Result>(services: readonly string[], work: () => Promise<Result>) =>
      freeze(world, services, work)
    const { text, hasVariables } = await showStep('Replay the recording', (note) =>
      recordWorkload(world, recording, { ...ready, note, whileFrozen }),
    )
    print(text)
    // The topology is invalid until the user has exported them.
    if (!hasVariables) return
    const recorded = await loadRecordable(options.topology)
    print(`\n${await nextStepHint(recorded.topology, options.world)}`)
  } catch (error) {
    if (isSaved) suggestAgain(manager.signal.aborted ? undefined : error, options)
    // A signal to the process group also ends the programs that the replay runs, whose errors are only a consequence.
    throwIfInterrupted(manager.signal)
    throw error
  } finally {
    printNotice(stillRunningHint(options.world))
  }
}

/** @throws EnvironmentError if a new world would repeat the visit twice */
function refuseSecondSetup({ file, includedFiles }: Definition, saved: Recording): void {
  const name = setupNameOf(saved)
  if (includedFiles.some((path) => basename(path) === name))
    throw new EnvironmentError(
      `${displayPath(file.path)} already has the steps of the saved visit; delete "include: ${name}" and the workload from it, and try again`,
    )
}

function importArchive(archive: Archive, frontends: readonly Frontend[]): Promise<Recording> {
  if (archive.droppedHosts.length > 0) printNotice(`the requests to ${archive.droppedHosts.join(', ')} are dropped`)
  if (archive.lacksResponse)
    printNotice('the HAR file lacks the response to your save; if it had the ID of the item, record without --har')
  return recordingOf(archive, frontends)
}

/** Returns whether the visit was saved. An empty one does not replace an earlier visit. */
async function keepVisit(file: string, recording: Recording): Promise<boolean> {
  if (recording.exchanges.length === 0) return false
  try {
    await saveVisit(file, recording)
    printNotice(`saved the visit, with its passwords, in ${displayPath(file)}, which only you can read`)
    return true
  } catch (error) {
    // The visit is still in memory, and would be lost if the command stopped here.
    printNotice(`cannot save the visit (${reasonOf(error)}), so --again cannot repeat it`)
    return false
  }
}

/** Names `--again` at the end of the error's message, or before an error whose message has a fixed form. */
function suggestAgain(error: unknown, { topology, world, marker, updateMarker, again }: RecordOptions): void {
  let flags = formatTopologyFlag(topology) + formatWorldFlag(world)
  if (again && marker !== undefined) flags += ` --marker ${marker}`
  if (again && updateMarker !== undefined) flags += ` --update-marker ${updateMarker}`
  const hint = `The visit is saved. To derive the workload from it without a browser, run ${firedrill} record --again${flags}`
  if (error instanceof EnvironmentError) error.message += `\n${hint}`
  else printNotice(hint)
}

/** @throws EnvironmentError, RunbookInvalid */
async function loadRecordable(file: string | undefined): Promise<Definition> {
  if (file === undefined)
    throw new EnvironmentError(
      `found no ${topologyName} in this folder or above; run ${firedrill} init beside your compose file, or use --topology`,
    )
  const topology = await loadTopology(file)
  if (!isWholeTopology(topology) || topology.stack !== 'compose' || !hasHttpWorkload(topology as ComposeTopology))
    throw new EnvironmentError(
      `only the HTTP requests of a compose stack can be recorded, and ${file} describes another system or workload; run ${firedrill} init beside your app's compose file`,
    )
  if (topology.regions.length > 1)
    throw new EnvironmentError(
      `${file} has several regions, whose clients need different hosts. Record with a topology without "regions", and copy its workload`,
    )
  return reloadDefinition(topology as ComposeTopology)
}

/**
 * Asks whether to replace the existing workload. It asks before the recording, so that a refusal wastes no work.
 * @throws EnvironmentError
 */
async function confirmReplacement(
  { file, settings }: Definition,
  { yes }: RecordOptions,
  signal: AbortSignal,
): Promise<void> {
  if (settings.workload === undefined || yes) return
  const path = displayPath(file.path)
  if (!canPrompt())
    throw new EnvironmentError(`${path} already has a workload; to replace it, confirm on a terminal or pass --yes`)
  if (!(await promptYesNo(`${path} already has a workload. Replace it once the new one works?`, signal)))
    throw new EnvironmentError(`nothing was recorded, and ${path} is unchanged`)
}

async function freeze<Result>(
  world: ComposeWorld,
  sources: readonly string[],
  work: () => Promise<Result>,
): Promise<Result> {
  const services = world.topology.instances.filter(({ source }) => sources.includes(source))
  await using heals = new AsyncDisposableStack()
  for (const { service } of services) {
    const spec = parseFaultArguments(world.topology, { kind: 'container-pause', target: service, for: '2m', set: [] })
    const { entry, proven } = await injectManualFault(world, spec)
    heals.defer(async () => void (await healFault(world, entry)))
    await proven
  }
  return await work()
}

/** A recording session, in which a person or a program uses the app through the recording proxy. */
class Visit {
  readonly #command: readonly string[]
  readonly #markers: Markers
  readonly #port: number
  /** Set while a person is visiting. */
  #end: (() => void) | undefined
  #exceededLimit: string | undefined

  constructor(command: readonly string[], markers: Markers, port: number) {
    this.#command = command
    this.#markers = markers
    this.#port = port
  }

  /** Ends a person's visit. Returns false if there is none. */
  finish(): boolean {
    const end = this.#end
    this.#end = undefined
    end?.()
    return end !== undefined
  }

  /** @throws EnvironmentError if the proxy has refused a part of the visit */
  requireComplete(): void {
    if (this.#exceededLimit !== undefined)
      throw new EnvironmentError(
        `the visit exceeded the limit of ${this.#exceededLimit}, and its later requests were refused. Record a shorter visit, unless the earlier ones suffice.`,
      )
  }

  async record({ gateway }: ComposeWorld, frontends: readonly Frontend[], signal: AbortSignal): Promise<Recording> {
    const announced = new Set<string>()
    const onExchange = (exchange: Exchange): void => {
      const { marker, editMarker } = this.#markers
      const isEdit = sends(exchange, editMarker)
      if (isReading(exchange) || !(isEdit || sends(exchange, marker))) return
      const notice = `${describeExchange(exchange)} sent the ${isEdit ? 'second marker' : 'marker'} (status ${exchange.response.status})`
      if (!announced.has(notice)) printNotice(notice)
      announced.add(notice)
    }
    await using proxy = await RecordingProxy.start({
      frontends,
      port: this.#port,
      markers: this.#markers,
      connect: (host, port) => gateway.connect(host, port),
      onExchange,
      warn: printNotice,
    })
    await (this.#command.length > 0 ? this.#runCommand(proxy.url, signal) : this.#awaitPerson(proxy, signal))
    this.#exceededLimit = proxy.exceededLimit
    return proxy.recording
  }

  async #runCommand(url: string, signal: AbortSignal): Promise<void> {
    const [program = '', ...words] = this.#command
    const { marker, editMarker } = this.#markers
    printNotice(
      `recording ${program} with FIREDRILL_URL=${url} FIREDRILL_MARKER=${marker} FIREDRILL_UPDATE=${editMarker}`,
    )
    const env = {
      ...hostConfig().environment,
      FIREDRILL_URL: url,
      FIREDRILL_MARKER: marker,
      FIREDRILL_UPDATE: editMarker,
    }
    const [code] = await once(spawn(program, words, { env, signal, stdio: 'inherit' }), 'exit').catch(
      (error: unknown) => {
        signal.throwIfAborted()
        throw new EnvironmentError(`cannot run ${program} (${reasonOf(error)}); to select an app, use --service`)
      },
    )
    if (code !== 0) printNotice(`${program} failed; the requests that it has sent are used`)
  }

  async #awaitPerson(proxy: RecordingProxy, signal: AbortSignal): Promise<void> {
    print(`Open ${proxy.url} in a browser, or send requests to it with any HTTP client.

  1. Log in. If you must create an account first, log out afterwards, and then log in.
  2. Create one of each kind of data that matters, such as a stored credential, and open it.
  3. Create one item, such as a post, with this marker as its title: ${this.#markers.marker}
     Put the marker in every other field that must be unique too.
  4. Edit that item, and save this second marker in it: ${this.#markers.editMarker}
  5. Find it again in every way that users do: open it, search for it, download its file.
  6. Look at the other pages that matter to your users.

If the address bar ever shows another address, the browser has left the world: enter nothing there.
When you have finished, press Enter here.`)
    const { promise: ended, resolve } = Promise.withResolvers<void>()
    this.#end = resolve
    signal.addEventListener('abort', () => resolve(), { once: true })
    const lines = createInterface({ input: process.stdin, terminal: false })
    lines.on('line', () => {
      const problem = canPrompt() ? explainMissingMarker(proxy.recording) : undefined
      if (problem === undefined) this.finish()
      else print(`${problem}\nThen press Enter again, or Ctrl-C to give up.`)
    })
    await ended
    lines.close()
    process.stdin.unref?.()
  }
}
