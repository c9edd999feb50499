// Takes an application of examples/apps from `init` to a drill with writes, as its user would.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import type { TestContext } from 'node:test'
import type { Page } from 'playwright-core'
import { parse, parseDocument } from 'yaml'
import type { Journal } from '#schema/journal/journal.ts'
import { journal } from '#test/fixtures/journal-schema.ts'
import { implicitRegion } from '#schema/topology/layout.ts'
import type { Target } from '#schema/topology/service.ts'
import type { Operation } from '#schema/load/operation.ts'
import { runProcess } from '#util/child-process.ts'
import { checkout } from '#world/host/checkout.ts'
import { openChromium } from './chromium.ts'
import { cliEntryPoint } from './firedrill.ts'
import { openWorld } from './open-world.ts'
import { testWorldName } from './world-name.ts'

type Settings = Readonly<{ setup: readonly object[]; workload: object }>

/** The table and the column in which each example's write stores its key. */
const keyColumns: Readonly<Record<string, readonly [string, string]>> = {
  gitea: ['milestone', 'name'],
  miniflux: ['categories', 'title'],
  synapse: ['account_data', 'account_data_type'],
  wordpress: ['wp_terms', 'name'],
}

/** For each action in the browser. An editor takes long to load on a busy machine. */
const visitTimeoutMs = 120_000

export class RealApp {
  /** The example's finished topology. */
  readonly example: Settings
  readonly folder: string
  readonly #context: TestContext
  readonly #name: string
  readonly #world: string
  readonly #program: string

  /** @param home the folder in which the tarball is installed, if the checkout is not to be used */
  constructor(context: TestContext, name: string, home?: string) {
    const copy = mkdtempSync(join(tmpdir(), 'firedrill-apps-'))
    const root = home === undefined ? checkout : join(home, 'lib/node_modules/firedrill')
    cpSync(join(root, 'examples'), copy, { recursive: true })
    this.#context = context
    this.#name = name
    this.#world = testWorldName(name)
    this.folder = join(copy, 'apps', name)
    this.#program = home === undefined ? cliEntryPoint : join(home, 'bin/firedrill')
    this.example = parse(this.read('topology.yaml')) as Settings
    context.after(async () => {
      // A run that refuses its input has removed its world.
      assert.match(await this.firedrill([0, 3], 'down'), /removed world|does not exist/)
      rmSync(copy, { recursive: true })
    })
  }

  read(path: string): string {
    return readFileSync(join(this.folder, path), 'utf8')
  }

  /** The paths of the project's files, including the results. */
  listFiles(): readonly string[] {
    const entries = readdirSync(this.folder, { recursive: true, withFileTypes: true })
    return entries
      .filter((entry) => entry.isFile())
      .map(({ parentPath, name }) => relative(this.folder, join(parentPath, name)))
  }

  write(path: string, text: string): void {
    writeFileSync(join(this.folder, path), text)
  }

  /** Replaces a key of firedrill.yaml. */
  set(key: string, value: unknown): void {
    const document = parseDocument(this.read('firedrill.yaml'))
    document.set(key, value)
    this.write('firedrill.yaml', String(document))
  }

  /** Appends the block that a drill has printed to firedrill.yaml. */
  paste(output: string): void {
    const [block = assert.fail(output)] = /^(second-region|accept):\n.*?\n\n/ms.exec(output) ?? []
    this.write('firedrill.yaml', `${this.read('firedrill.yaml')}\n${block}`)
  }

  /** Returns the output. */
  async firedrill(expectedExitCodes: number | number[], command: string, ...options: string[]): Promise<string> {
    if (!['init', 'plan', 'report'].includes(command))
      options.splice(options.includes('--') ? options.indexOf('--') : Infinity, 0, '--world', this.#world)
    if (['up', 'run', 'map'].includes(command)) options.push('--no-dashboard')
    const { exitCode, stdout, stderr } = await runProcess([process.execPath, this.#program, command, ...options], {
      cwd: this.folder,
    })
    const output = `$ firedrill ${command} ${options.join(' ')}\n${stderr}${stdout}`
    this.#context.diagnostic(output)
    assert.ok([expectedExitCodes].flat().includes(exitCode), `exit code ${exitCode}: ${output}`)
    assert.doesNotMatch(output, /not-a-real/)
    return output
  }

  /** Uses the app in Chromium while `firedrill record` runs, and returns the output. @param har saves the visit too */
  async record(
    visit: (page: Page, marker: string, editMarker: string) => Promise<void>,
    har?: string,
  ): Promise<string> {
    const words = [this.#program, 'record', '--yes', '--world', this.#world]
    const child = spawn(process.execPath, words, { cwd: this.folder, signal: this.#context.signal })
    const exit = once(child, 'close')
    let output = ''
    const instructions = Promise.withResolvers<void>()
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (chunk: Buffer) => {
        output += String(chunk)
        if (output.includes('press Enter')) instructions.resolve()
      })
    try {
      await Promise.race([instructions.promise, exit])
      const [, baseURL = assert.fail(output), marker = '', editMarker = ''] =
        /Open (\S+).*as its title: (\w+).*marker in it: (\w+)/s.exec(output) ?? []
      const browser = await openChromium()
      if ('missing' in browser) assert.fail(browser.missing)
      await using _browser = browser
      await using session = await browser.newContext({
        baseURL,
        // Nothing listens there, so the app's pages reach no other host.
        proxy: { server: 'http://127.0.0.1:1', bypass: '127.0.0.1' },
        ...(har && { recordHar: { path: join(this.folder, har) } }),
      })
      session.setDefaultTimeout(visitTimeoutMs)
      await visit(await session.newPage(), marker, editMarker)
    } finally {
      child.stdin.on('error', () => {}).end('\n')
      await exit
      this.#context.diagnostic(`$ firedrill record\n${output}`)
    }
    assert.equal(child.exitCode, 0, output)
    assert.doesNotMatch(output, /not-a-real/)
    return output
  }

  latestJournal(): Journal {
    return journal.parse(JSON.parse(this.read('drills/latest/journal.json')))
  }

  /** The journals of the cases that the latest drill ran under load. */
  latestCases(): readonly Journal[] {
    const { cases = [] } = this.latestJournal()
    return cases.flatMap(({ journal, isAtRest }) => (isAtRest ? [] : (journal ?? [])))
  }

  openWorld(): ReturnType<typeof openWorld> {
    return openWorld(this.#world)
  }

  async runningSinceMs(): Promise<number | null> {
    await using world = await openWorld(this.#world)
    return await world.runningSinceMs({ site: implicitRegion, service: this.#name })
  }

  /** Returns the lines of the output. */
  async exec(target: Target, argv: readonly string[]): Promise<readonly string[]> {
    await using world = await openWorld(this.#world)
    const { exitCode, stdout, stderr } = await world.exec(target, argv)
    assert.equal(exitCode, 0, stderr)
    return stdout.trim().split('\n')
  }

  /** Uses the database's own client, in the first region. */
  async select(query: string): Promise<readonly string[]> {
    await using world = await openWorld(this.#world)
    const script = `if [ -n "$POSTGRES_USER" ]; then psql -U $POSTGRES_USER -Atc "$0"
      else mariadb -u$MYSQL_USER -p$MYSQL_PASSWORD $MYSQL_DATABASE -Ne "$0"; fi`
    return await this.exec({ site: world.topology.home, service: 'db' }, ['sh', '-c', script, query])
  }

  /** Asserts that the table, by default the example's, was verified, and that the latest drill and the database agree on this loss. */
  async assertLost(count: number, [table, column] = keyColumns[this.#name]!): Promise<void> {
    for (const { keyTables } of this.latestCases()) assert.ok(keyTables?.verified.includes(table))
    // A restore has removed the writes of the cases before it.
    const restored = this.latestCases().findLastIndex(({ restarts }) =>
      restarts.some(({ when, reason }) => when === 'before' && reason.endsWith('did not pass')),
    )
    const operations = this.latestCases()
      .slice(Math.max(restored, 0))
      .flatMap((caseJournal) => this.read(`drills/latest/cases/${caseJournal.case}/ops.ndjson`).trim().split('\n'))
      .map((line) => JSON.parse(line) as Operation)
    const acked = new Set(
      operations.flatMap(({ kind, key, outcome }) => (kind === 'write' && outcome === 'ok' ? key : [])),
    )
    const missing = acked.difference(new Set(await this.select(`SELECT ${column} FROM ${table}`)))
    this.#context.diagnostic(`the database lacks ${missing.size} of ${acked.size} acknowledged keys`)
    assert.ok(acked.size >= 10)
    const lost = this.latestCases().reduce((sum, { rpo }) => sum + (rpo['database']?.lostCount ?? Number.NaN), 0)
    assert.deepEqual([missing.size, lost], [count, count])
  }
}
