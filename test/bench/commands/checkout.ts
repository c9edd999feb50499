// Inspects a checkout of firedrill whose commands are timed. It may be an earlier commit.
import { existsSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { parse } from 'yaml'
import { z } from 'zod'
import { durationParser } from '#cli/shared.ts'
import { lastLines, runProcess } from '#util/child-process.ts'
import { UserError } from '#util/errors.ts'
import type { Downtimes } from './drill-results.ts'

export type Side = 'current' | 'against'

export interface Checkout {
  readonly side: Side
  readonly root: string
  /** Null outside a git repository. */
  readonly commit: string | null
  /** Whether its `region-loss` has a case at rest and a case under load. */
  readonly hasCases: boolean
  readonly downtimes: Downtimes
}

const parameter = z.object({ default: z.string().transform(durationParser('a downtime')) })
const failoverRunbook = z.object({
  parameters: z.object({ downtime: parameter, 'long-downtime': parameter, 'optional-downtime': parameter }),
})
const regionRunbook = z.object({ 'at-rest': z.boolean().default(false) })

/** Runs the launcher once, so that no row includes the installation of the toolchain. */
export async function openCheckout(side: Side, folder: string, signal: AbortSignal): Promise<Checkout> {
  const root = resolve(folder)
  const launcher = join(root, 'firedrill')
  if (!existsSync(launcher)) throw new UserError(`${launcher} does not exist; give --against a clone of firedrill`)
  const { exitCode, stderr } = await runProcess([launcher, '--help'], { signal })
  if (exitCode !== 0) throw new UserError(`${launcher} does not run: ${lastLines(stderr, 3)}`)
  const described = await runProcess(['git', 'describe', '--always', '--dirty'], { cwd: root })
  const readRunbook = (name: string): unknown => parse(readFileSync(join(root, 'runbooks', `${name}.yaml`), 'utf8'))
  const { parameters } = failoverRunbook.parse(readRunbook('app-failover/database-failover'))
  return {
    side,
    root,
    commit: described.exitCode === 0 ? described.stdout.trim() : null,
    hasCases: regionRunbook.parse(readRunbook('second-region/region-loss'))['at-rest'],
    downtimes: {
      usualMs: parameters.downtime.default,
      longMs: parameters['long-downtime'].default,
      optionalMs: parameters['optional-downtime'].default,
    },
  }
}
