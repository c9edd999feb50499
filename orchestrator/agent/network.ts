// Raises the initial TCP window. With the default, a follower waits five WAN round trips for its first WAL segment.
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { z } from 'zod'
import type { Log } from '#util/log.ts'

const run = promisify(execFile)

/** Initial congestion and receive window. Fits the 1 MiB WAL segment that a follower fetches again when it attaches. */
const firstWindowPackets = 800

const routes = z.array(z.object({ dst: z.string(), dev: z.string(), prefsrc: z.string().optional() }))

/** Only logs a warning without NET_ADMIN, since this is an optimization. */
export async function raiseInitialTcpWindow(log: Log): Promise<void> {
  try {
    const { stdout } = await run('ip', ['-json', '-4', 'route', 'show', 'scope', 'link'])
    for (const { dst, dev, prefsrc } of routes.parse(JSON.parse(stdout))) {
      const source = prefsrc === undefined ? [] : ['src', prefsrc]
      const window = ['initcwnd', String(firstWindowPackets), 'initrwnd', String(firstWindowPackets)]
      await run('ip', ['route', 'change', dst, 'dev', dev, 'proto', 'kernel', 'scope', 'link', ...source, ...window])
    }
  } catch (error) {
    log.warn({ err: error }, 'cannot raise the initial TCP window; followers will attach more slowly')
  }
}
