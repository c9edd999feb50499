import assert from 'node:assert/strict'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { lastLines, runProcess } from '#util/child-process.ts'

/** Test files run concurrently, and apt-get fails instead of waiting for another instance. */
const lock = join(tmpdir(), 'firedrill-tests-apt.lock')

/** Installs a Debian package. Requires root. */
export async function installPackage(name: string): Promise<void> {
  const install = `apt-get install -y --no-install-recommends ${name}`
  const script = `apt-get update; DEBIAN_FRONTEND=noninteractive ${install}`
  const { exitCode, stderr } = await runProcess(['flock', lock, 'sh', '-c', script])
  assert.ok(exitCode === 0, `cannot install ${name} (${lastLines(stderr, 1)}); run: sudo ${install}`)
}

/** A program's file appears before another test has finished installing its libraries. */
export async function waitForInstallation(): Promise<void> {
  await runProcess(['flock', lock, 'true'])
}
