import assert from 'node:assert/strict'
import { cpSync } from 'node:fs'
import { join } from 'node:path'
import { runProcess } from '#util/child-process.ts'
import { checkout } from '#world/host/checkout.ts'

/** Runs a command of the setup, and returns its output. */
export async function prepare(...argv: [string, ...string[]]): Promise<string> {
  const { exitCode, stdout, stderr } = await runProcess(argv, { cwd: checkout })
  assert.equal(exitCode, 0, stderr)
  return stdout.trim()
}

/** Packs the checkout, and installs `firedrill` and `node` in `home`/bin. */
export async function installTarball(home: string): Promise<void> {
  const tarball = await prepare('npm', 'run', '--silent', 'package', '--', home)
  await prepare('npm', 'install', '--global', '--ignore-scripts', '--prefix', home, join(home, tarball))
  // The test's own Node may be in a folder that only root can read.
  cpSync(process.execPath, join(home, 'bin/node'))
}
