// Runs the CLI against one world in a Swarm that lasts for the test file.
import assert from 'node:assert/strict'
import { after } from 'node:test'
import { problemsOf } from '#report/content/rules.ts'
import type { Journal } from '#schema/journal/journal.ts'
import { journal } from '#test/fixtures/journal-schema.ts'
import { serviceLabel } from '#schema/world/labels.ts'
import { runProcess } from '#util/child-process.ts'
import { firedrillWith } from './firedrill.ts'
import { startSwarm } from './swarm.ts'
import { testWorldName } from './world-name.ts'

export async function swarmWorld(name: string, variables: Readonly<Record<string, string>> = {}) {
  const [world, rig] = [testWorldName(name), await startSwarm()]
  const control = `"${process.execPath}" "${import.meta.dirname}/swarm.ts"`
  // test/fixtures/host-loss.yaml runs these two commands.
  const env = { ...rig.env, HOST_OFF: `${control} power-off lab-2`, HOST_ON: `${control} start lab-2`, ...variables }
  /** @param command may include a subcommand, as in `fault heal` */
  const attempt = (command: string, ...argv: readonly string[]) =>
    firedrillWith(env, ...command.split(' '), '--world', world, ...argv)
  after(async () => {
    await using _rig = rig
    await attempt('down')
  })
  const succeed = async (command: string, ...argv: readonly string[]): Promise<string> => {
    const { exitCode, stdout, stderr } = await attempt(command, ...argv)
    assert.equal(exitCode, 0, `${command}: ${stderr}${stdout.slice(0, 2000)}`)
    return stdout
  }
  const shell = async (script: string): Promise<string> => {
    const { exitCode, stdout, stderr } = await runProcess(['sh', '-ec', script], {
      environment: { ...process.env, ...env },
    })
    assert.equal(exitCode, 0, stderr)
    return stdout
  }
  /** The names of all containers, networks and volumes on all engines, except the two that Swarm creates after a join. */
  const resources = () =>
    shell(`for host in lab-1 lab-2 lab-3; do export DOCKER_CONTEXT=$host; echo $host
      docker ps -a --format '{{.Names}}'; docker network ls --format '{{.Name}}' | grep -vxE 'ingress|docker_gwbridge'
      docker volume ls -q; done`)
  const initialResources = await resources()
  const assertNothingLeft = async (): Promise<void> => assert.equal(await resources(), initialResources)
  /**
   * Runs a drill in a new world, and asserts that `down` leaves nothing on any engine.
   * @param hosts the engine that must have each of these services
   */
  const drill = async (hosts: Readonly<Record<string, string>>, command: 'run' | 'map', ...argv: readonly string[]) => {
    const { exitCode, stdout, stderr } = await attempt(command, ...argv, '--json', '--no-dashboard')
    // A world that did not start is already removed, and the failure of `down` would hide the reason.
    assert.notEqual(exitCode, 3, stderr)
    try {
      for (const [service, host] of Object.entries(hosts)) {
        const id = await shell(`docker --context ${host} ps -aq --filter label=${serviceLabel}=${service}`)
        assert.notEqual(id, '', `${service} is not on ${host}`)
      }
      return journal.parse(JSON.parse(stdout))
    } finally {
      await succeed('down')
      await assertNothingLeft()
    }
  }
  return { rig, attempt, succeed, shell, assertNothingLeft, drill }
}

/** The rules that did not pass, one per line. */
export function describeProblems(drill: Journal): string {
  return problemsOf(drill)
    .map((rule) => `${rule.status} ${rule.id}: ${rule.reason}`)
    .join('\n')
}
