// The inputs follow each product's documentation.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { identifyProduct, type ProductFacts } from './docker-product.ts'

const plain: ProductFacts = {
  host: 'unix:///var/run/docker.sock',
  components: ['Engine', 'containerd', 'runc', 'docker-init'],
  operatingSystem: 'Debian GNU/Linux 12 (bookworm)',
  machine: 'laptop',
  rootFolder: '/var/lib/docker',
  securityOptions: ['name=seccomp,profile=builtin', 'name=cgroupns'],
}

for (const [name, facts] of [
  ['Docker Engine', {}],
  ['Podman', { components: ['Podman Engine', 'Conmon', 'OCI Runtime (crun)'] }],
  ['Docker Desktop', { operatingSystem: 'Docker Desktop' }],
  ['OrbStack', { operatingSystem: 'OrbStack' }],
  ['Rancher Desktop', { operatingSystem: 'Rancher Desktop WSL Distribution' }],
  ['Colima', { host: 'unix:///Users/somebody/.colima/default/docker.sock', machine: 'colima' }],
  ['Colima', { operatingSystem: 'Ubuntu 24.04.1 LTS', machine: 'colima-work' }],
  ['rootless Docker', { securityOptions: ['name=seccomp,profile=builtin', 'name=rootless', 'name=cgroupns'] }],
  ['Docker from a snap', { rootFolder: '/var/snap/docker/common/var-lib-docker' }],
] as const)
  void test(`identifies ${name} from ${JSON.stringify(facts)}`, () => {
    assert.equal(identifyProduct({ ...plain, ...facts }).name, name)
  })
