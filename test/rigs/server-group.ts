// Several servers in one container, which firedrill does not manage, and a short watch of them.
import assert from 'node:assert/strict'
import { mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { firedrillWith } from './firedrill.ts'
import { type ImageName, Rig } from './rig.ts'

/** Runs commands with a state folder and a results folder of their own. */
export function createUser(folder: string) {
  const env = { XDG_STATE_HOME: join(folder, 'state') }
  async function firedrill(...argv: readonly string[]) {
    const { exitCode, stdout, stderr } = await firedrillWith(env, ...argv)
    // Long lines of the confirmation are wrapped.
    return { exitCode, stdout, text: (stderr + stdout).replaceAll(/\s+/g, ' ') }
  }
  const watch = (url: string) => firedrill('watch', url, '--yes', '--for', '1s', '--out', join(folder, 'drills'))
  return {
    folder,
    env,
    firedrill,
    /** A watch in which nothing fails. Returns its output. */
    async watch(url: string): Promise<string> {
      const { exitCode, text } = await watch(url)
      assert.match(text, /✓ rpo No acknowledged write was lost\./)
      assert.equal(exitCode, 2, text)
      return text
    },
    async assertWatchRefused(url: string, reason: RegExp): Promise<void> {
      const { exitCode, text } = await watch(url)
      assert.match(text, /cannot start, and wrote nothing/)
      assert.match(text, reason)
      assert.equal(exitCode, 3, text)
    },
  }
}

/** @param ports the published ports. A number that maps to itself suits a server that advertises its address */
export async function startServerGroup(
  image: ImageName,
  ports: readonly (number | { container: number; host: number })[],
) {
  await using resources = new AsyncDisposableStack()
  const { path: folder } = resources.use(mkdtempDisposableSync(join(tmpdir(), 'firedrill-group-')))
  const container = await resources
    .use(await Rig.open(`group-${image}`))
    .container(image)
    .withEntrypoint(['sleep'])
    .withCommand(['infinity'])
    .withExposedPorts(...ports)
    .run()
  const owned = resources.move()
  return {
    ...createUser(folder),
    /** The host list of a URL. */
    hosts: async (...wanted: readonly number[]) => (await Promise.all(wanted.map((port) => container.at(port)))).join(),
    /** Runs a shell script in /tmp, and returns its output. */
    async run(this: void, script: string, ...argv: readonly string[]): Promise<string> {
      const { exitCode, output, stdout } = await container.exec([
        'bash',
        '-ec',
        `cd /tmp; ${script}`,
        'script',
        ...argv,
      ])
      assert.equal(exitCode, 0, output)
      return stdout.trim()
    },
    [Symbol.asyncDispose]: () => owned.disposeAsync(),
  }
}
