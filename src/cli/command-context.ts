import type { CommandContext } from '#extensions/stack.ts'
import { requireEngine } from '#world/docker/docker-engine.ts'
import { openWorldOn } from '#world/docker/open-world.ts'
import { lockWorld } from '#world/locks/world-lock.ts'
import { sendIfInteractive, stepJsonOption } from './send-step.ts'
import { hostConfig, print, printNotice, worldOption } from './shared.ts'
import { ensureWatchdog } from './watchdog/watchdog.ts'

export const commandContext: CommandContext = {
  worldOption,
  stepJsonOption,
  sendIfInteractive,
  print,
  async inWorld(name, lockAs, work) {
    const engine = await requireEngine(hostConfig())
    const { docker } = engine
    await using lock =
      lockAs === null ? null : await lockWorld({ docker, world: name, doing: lockAs, say: printNotice })
    await ensureWatchdog(engine, name)
    await using world = await openWorldOn(docker, name)
    if (lock !== null && !lock.isHeld) await lock.claim()
    await work(world)
  },
}
