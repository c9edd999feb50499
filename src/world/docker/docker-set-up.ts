// Installs Docker from the distribution's packages (as root on Debian and Ubuntu) and starts its daemon, with or without systemd.
import { spawn } from 'node:child_process'
import { accessSync, appendFileSync, constants, existsSync, mkdirSync, openSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { loadHostConfig } from '#util/config.ts'
import { pollFor } from '#util/wait.ts'
import { lastLines, runProcess } from '#util/child-process.ts'
import { EnvironmentError } from '#util/errors.ts'
import { tryReadFile } from '#util/files.ts'
import { stateFolder } from '../host/checkout.ts'
import { aptInstall, dockerPackages } from '../host/platform.ts'

const pidFile = '/var/run/docker.pid'
const answerTimeoutMs = 60_000
/** Translations and AppStream data can triple the time of `apt-get update`. The machine keeps those that it has. */
const onlyPackageIndex = [
  '--no-list-cleanup',
  '-oAcquire::Languages=none',
  '-oAcquire::IndexTargets::deb::DEP-11::DefaultEnabled=false',
  '-opkgCacheFile::Generate=false',
]

export function findProgram(name: string): string | null {
  for (const folder of ['/usr/local/sbin', '/usr/local/bin', '/usr/sbin', '/usr/bin', '/sbin', '/bin']) {
    const path = join(folder, name)
    try {
      accessSync(path, constants.X_OK)
      return path
    } catch {
      // not in this folder
    }
  }
  return null
}

export function isDockerInstalled(): boolean {
  return process.platform !== 'linux' || findProgram('dockerd') !== null
}

export function canInstallPackages(): boolean {
  return process.getuid?.() === 0 && dockerPackages()?.installer === aptInstall
}

/**
 * Installs distribution packages non-interactively, without recommended packages.
 * @throws EnvironmentError with the last line of apt-get's error output
 */
export async function installPackages(names: readonly string[], log: (line: string) => void): Promise<void> {
  log(`installing system packages with apt-get: ${names.join(', ')}`)
  const startedMs = performance.now()
  const environment = { ...loadHostConfig().environment, DEBIAN_FRONTEND: 'noninteractive' }
  for (const argv of [
    ['apt-get', '-o', 'Acquire::Retries=3', 'update', ...onlyPackageIndex],
    ['apt-get', '-o', 'Acquire::Retries=3', 'install', '-y', '--no-install-recommends', '--no-upgrade', ...names],
  ] as const) {
    const ended = await runProcess([...argv], { environment })
    if (ended.exitCode !== 0)
      throw new EnvironmentError(
        `apt-get could not install ${names.join(', ')}: ${lastLines(ended.stderr, 1)}; install them manually, then run the same command again`,
      )
  }
  log(`packages installed [${Math.round((performance.now() - startedMs) / 1000)} s]`)
}

/** Returns false unless running as root on Debian or Ubuntu. */
export async function installDocker(log: (line: string) => void): Promise<boolean> {
  const packages = dockerPackages()
  if (packages === null || !canInstallPackages()) return false
  log('Docker is missing, so firedrill will install it and start its daemon, which keeps running afterwards')
  await installPackages([...packages.engine, ...packages.compose, 'mmdebstrap', 'iptables', 'ca-certificates'], log)
  return true
}

/** Starts the daemon through the service manager, or else directly. Returns false unless root on Linux with dockerd. */
export async function startDaemon(isReady: () => Promise<boolean>, log: (line: string) => void): Promise<boolean> {
  const dockerd = findProgram('dockerd')
  if (process.platform !== 'linux' || process.getuid?.() !== 0 || dockerd === null) return false
  const hasUnit = findProgram('systemctl') !== null && (await runProcess(['systemctl', 'cat', 'docker'])).exitCode === 0
  if (existsSync('/run/systemd/system') && hasUnit) {
    log('starting Docker (systemctl start docker)')
    const { exitCode, stderr } = await runProcess(['systemctl', 'start', 'docker'], { timeoutMs: 90_000 })
    if (await pollFor(isReady, 15_000, 200)) return true
    // Do not fall back to running dockerd directly, which could conflict with the systemd unit.
    const detail = exitCode === 0 ? 'no response after 15 s' : lastLines(stderr, 1)
    throw new EnvironmentError(`systemctl could not start Docker: ${detail}; see: journalctl -u docker`)
  } else if (existsSync('/etc/init.d/docker')) {
    log('starting Docker (service docker start)')
    const { exitCode } = await runProcess(['/etc/init.d/docker', 'start'], { timeoutMs: 30_000 })
    if (exitCode === 0 && (await pollFor(isReady, 10_000, 200))) return true
  }
  removeStalePidFile()
  const logFile = startDirectly(dockerd)
  log(`starting Docker directly (dockerd; its log is ${logFile})`)
  if (await pollFor(isReady, answerTimeoutMs, 200)) return true
  const detail = lastLines(readFileSync(logFile, 'utf8'), 1)
  throw new EnvironmentError(
    `dockerd did not respond within ${answerTimeoutMs / 1000} s. Last line of ${logFile}: ${detail}`,
  )
}

/** Starts dockerd in its own session, so that it outlives this command. Returns the path of its log. */
function startDirectly(dockerd: string): string {
  mkdirSync(stateFolder, { recursive: true })
  const logFile = existsSync('/var/log') ? '/var/log/dockerd.log' : join(stateFolder, 'dockerd.log')
  const log = openSync(logFile, 'a')
  const child = spawn(dockerd, [], { detached: true, stdio: ['ignore', log, log], cwd: '/' })
  child.once('error', (error) => appendFileSync(logFile, `${error.message}\n`))
  child.unref()
  return logFile
}

/** dockerd refuses to start if a killed daemon's PID file names a PID that has been reused. */
function removeStalePidFile(): void {
  if (!existsSync(pidFile)) return
  const pid = Number(readFileSync(pidFile, 'utf8').trim())
  if (tryReadFile(`/proc/${pid}/comm`)?.trim() !== 'dockerd') rmSync(pidFile, { force: true })
}
