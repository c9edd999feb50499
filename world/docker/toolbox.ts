// Runs a command next to a container whose own image may have no shell.
import type Dockerode from 'dockerode'
import { roleLabel } from '../failover-roles.ts'
import type { RunningWorld } from '../running-world.ts'
import { setStreamTimeout } from './docker-client.ts'
import { demultiplex } from './docker-output.ts'
import { worldLabel } from './world-containers.ts'

interface ToolboxRun {
  readonly world: string
  readonly image: string
  /** The container whose processes the command can see and signal. */
  readonly id: string
  readonly argv: readonly string[]
  /** Start of the timeout message. */
  readonly what: string
  readonly limitMs: number
}

/** The exit code is 137 if the other container exits first. If this process dies, `down` finds the toolbox by its label. */
export async function runInToolbox(docker: Dockerode, run: ToolboxRun): ReturnType<RunningWorld['exec']> {
  const toolbox = await docker.createContainer({
    Image: run.image,
    Cmd: [...run.argv],
    User: 'root',
    Labels: { [worldLabel]: run.world, [roleLabel]: 'job' },
    HostConfig: {
      PidMode: `container:${run.id}`,
      NetworkMode: 'none',
      CapDrop: ['ALL'],
      // The last two allow reading the environment of another user's process.
      CapAdd: ['KILL', 'SYS_PTRACE', 'DAC_OVERRIDE'],
      LogConfig: { Type: 'json-file', Config: {} },
    },
  })
  try {
    await toolbox.start()
    const output = await toolbox.logs({ stdout: true, stderr: true, follow: true })
    setStreamTimeout(output, run.what, run.limitMs)
    const [stdout, stderr] = await demultiplex(docker, output)
    return { exitCode: ((await toolbox.wait()) as { StatusCode: number }).StatusCode, stdout, stderr }
  } finally {
    await toolbox.remove({ force: true })
  }
}
