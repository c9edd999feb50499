import assert from 'node:assert/strict'
import { test } from 'node:test'
import { installHint, type Platform, startHint } from './platform.ts'

const linux = (osRelease: string): Platform => ({ os: 'linux', osRelease, kernel: '6.8.0', hasDockerCe: false })
const ubuntu = linux('NAME="Ubuntu"\nVERSION_ID="24.04"\nID=ubuntu\nID_LIKE=debian\n')
const mac: Platform = { ...linux(''), os: 'darwin' }

for (const [name, platform, command] of [
  ['Ubuntu', ubuntu, 'sudo apt-get install docker.io docker-compose-v2'],
  ['Mint', linux('ID=linuxmint\nID_LIKE="ubuntu debian"'), 'sudo apt-get install docker.io docker-compose-v2'],
  ['Debian 12', linux('ID=debian\nVERSION_ID="12"'), 'sudo apt-get install docker.io docker-compose'],
  ['Debian 13', linux('ID=debian\nVERSION_ID="13"'), 'sudo apt-get install docker.io docker-cli docker-compose'],
  ['Debian unstable', linux('ID=debian'), 'sudo apt-get install docker.io docker-cli docker-compose'],
  ['Fedora', linux('ID=fedora'), 'sudo dnf install moby-engine docker-compose'],
  ['macOS', mac, 'brew install colima docker docker-compose'],
] as const)
  test(`names the packages of ${name}`, () => {
    assert.equal(installHint('engine', platform), `install it: ${command}`)
  })

test("does not replace Docker's own packages, or guess those of an unknown distribution", () => {
  assert.match(installHint('compose', { ...ubuntu, hasDockerCe: true }), /install docker-compose-plugin$/)
  assert.equal(installHint('compose', linux('ID=nixos')), 'see docs.docker.com/compose/install')
})

test('suggests Docker Desktop on WSL and macOS only', () => {
  const wsl = { ...ubuntu, kernel: '5.15.167.4-microsoft-standard-WSL2' }
  assert.match(installHint('engine', wsl), /WSL integration.*, or install it: sudo apt-get/)
  assert.match(startHint(wsl), /WSL integration/)
  assert.match(startHint(mac), /open -a Docker.*colima start/)
  assert.doesNotMatch(startHint(ubuntu), /Desktop/)
})
