// The packages and commands that set up Docker on each operating system.
import { existsSync } from 'node:fs'
import { release } from 'node:os'
import { parseEnv } from 'node:util'
import { tryReadFile } from '#util/files.ts'

export interface Platform {
  readonly os: NodeJS.Platform
  /** The text of /etc/os-release; see os-release(5). */
  readonly osRelease: string
  readonly kernel: string
  /** Docker comes from Docker's own apt repository. The distribution's Compose package would replace it. */
  readonly hasDockerCe: boolean
}

export function thisPlatform(): Platform {
  return {
    os: process.platform,
    osRelease: tryReadFile('/etc/os-release') ?? '',
    kernel: release(),
    hasDockerCe: existsSync('/var/lib/dpkg/info/docker-ce-cli.list'),
  }
}

type Component = 'engine' | 'compose'
type Packages = Readonly<Record<Component, readonly string[]> & { installer: string }>

export const aptInstall = 'sudo apt-get install'

/** Returns null for an unknown distribution. */
export function dockerPackages({ os, osRelease, hasDockerCe }: Platform = thisPlatform()): Packages | null {
  const compose = ['docker-compose']
  if (os === 'darwin') return { installer: 'brew install', engine: ['colima', 'docker'], compose }
  if (hasDockerCe) return { installer: aptInstall, engine: ['docker-ce'], compose: ['docker-compose-plugin'] }
  const { ID = '', ID_LIKE = '', VERSION_ID } = parseEnv(osRelease)
  const family = [ID, ...ID_LIKE.split(' ')]
  // Ubuntu's docker-compose is version 1.29, which crashes on 24.04 (docker/compose issue 11970).
  if (family.includes('ubuntu')) return { installer: aptInstall, engine: ['docker.io'], compose: ['docker-compose-v2'] }
  if (family.includes('debian'))
    return {
      installer: aptInstall,
      engine: Number(VERSION_ID) < 13 ? ['docker.io'] : ['docker.io', 'docker-cli'],
      compose,
    }
  if (ID === 'fedora') return { installer: 'sudo dnf install', engine: ['moby-engine'], compose }
  if (family.includes('arch')) return { installer: 'sudo pacman -S', engine: ['docker'], compose }
  if (family.includes('suse')) return { installer: 'sudo zypper install', engine: ['docker'], compose }
  return null
}

/** The hint for the engine includes Compose. */
export function installHint(component: Component, platform = thisPlatform()): string {
  const packages = dockerPackages(platform)
  if (packages === null) return `see docs.docker.com/${component}/install`
  const names = component === 'engine' ? [...packages.engine, ...packages.compose] : packages.compose
  return `${desktopHint(platform)}install it: ${packages.installer} ${names.join(' ')}`
}

export function startHint(platform = thisPlatform()): string {
  if (platform.os === 'darwin')
    return 'start Docker Desktop (open -a Docker), OrbStack (orb start) or Colima (colima start --memory 4)'
  return `${desktopHint(platform)}start it: sudo systemctl start docker (or sudo service docker start)`
}

function desktopHint({ kernel }: Platform): string {
  return /microsoft/i.test(kernel)
    ? 'start Docker Desktop and enable its WSL integration for this distribution, or '
    : ''
}
