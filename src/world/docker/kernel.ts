// The capabilities that some kernels lack, as src/containers/pod/firedrill-sockets probes them.
import type Dockerode from 'dockerode'
import { EnvironmentError } from '#util/errors.ts'
import { runToEnd } from './toolbox.ts'

export const kernelCapabilityNames = ['close-connections', 'edit-packets'] as const
export type KernelCapability = (typeof kernelCapabilityNames)[number]

export const kernelCapabilities: Record<KernelCapability, Record<'ability' | 'obstacle' | 'fix', string>> = {
  'close-connections': {
    ability: 'close idle connections',
    obstacle: "Docker's kernel cannot close idle connections",
    fix: 'use a kernel with CONFIG_INET_DIAG_DESTROY, or let containers have the capability NET_RAW',
  },
  'edit-packets': {
    ability: 'edit DNS responses',
    obstacle: "Docker's kernel cannot edit DNS responses",
    fix: 'a user namespace forbids it; use a Docker that is not rootless and has no userns-remap',
  },
}

/** NET_RAW lets a pod close connections on a kernel without CONFIG_INET_DIAG_DESTROY. */
export const podCapabilities = ['NET_ADMIN', 'NET_RAW']
export const kernelProbe = ['firedrill-sockets', 'probe']
const limitMs = 30_000

/** Returns the missing capabilities. @throws EnvironmentError if the probe failed */
export function parseKernelProbe(result: Awaited<ReturnType<typeof runToEnd>>): readonly KernelCapability[] {
  if (result.exitCode !== 0) throw new EnvironmentError(`the probe of the kernel failed: ${result.stderr.trim()}`)
  return kernelCapabilityNames.filter((name) => result.stdout.split('\n').includes(name))
}

/** Probes without a world. @throws if the pod's image is not built */
export async function probeKernel(docker: Dockerode): Promise<readonly KernelCapability[]> {
  const LogConfig = { Type: 'json-file', Config: {} }
  const HostConfig = { NetworkMode: 'none', CapDrop: ['ALL'], CapAdd: podCapabilities, LogConfig }
  const container = await docker.createContainer({ Image: 'firedrill-pod', Cmd: kernelProbe, HostConfig })
  try {
    return parseKernelProbe(await runToEnd(container, 'the probe of the kernel did not finish', limitMs))
  } finally {
    await container.remove({ force: true })
  }
}
