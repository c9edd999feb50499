// A manifest of files covers every name and size, in a container that has never run.
import assert from 'node:assert/strict'
import { mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { compareFiles } from '#compose/state/manifest/files.ts'
import { findUnwritableFolders, readWriteAccess } from '#compose/state/manifest/write-access.ts'
import { worldLabel } from '#world/docker/world-containers.ts'
import { openManifests, toolImage } from '../rigs/manifests.ts'
import { Rig } from '../rigs/rig.ts'
import { docker } from '../rigs/run-program.ts'

const fill = String.raw`cd /data; mkdir -p 'up [1]/deep' empty /usr/local/bin
  touch -- $'line\nfeed' $'bad\xff' $'bad\xfe' '-rf' 'back\slash' 'two  .spaces' é 'up [1]/deep/a' /usr/local/bin/sort
  head -c 5M /dev/zero >large; ln -s $'../a b\n' link; ln -s /etc outside; mkfifo pipe; chmod 0 é; chmod +x ./-rf`
const damage = String.raw`cd /data; rm $'line\nfeed' $'bad\xff' 'up [1]/deep/a'; touch zebra
  printf x | dd of=large bs=1 seek=5000000 conv=notrunc; ln -sfn $'../a c\n' link; chmod -x ./-rf; chmod +x 'back\slash'`

test('files with odd names are compared in their innermost folders', async () => {
  await using rig = await Rig.open('manifest')
  using manifests = openManifests()
  const options = [`--label=${worldLabel}=${rig.name}`, '--network=none', '--user=root', '--entrypoint=bash']
  const mounts = ['/data', '/data/up [1]', '/usr/local']
  const owner = await docker('create', ...options, ...mounts.map((path) => `--volume=${path}`), toolImage)
  const change = (script: string) =>
    docker('run', '--rm', ...options, `--volumes-from=${owner}`, toolImage, '-ec', script)
  await change(`find /usr/local -mindepth 1 -delete; ${fill}`)
  const paths = [...mounts, '/data/absent', '/not/mounted']
  const before = await manifests.ofFiles(owner, paths)
  await change(damage)
  const after = await manifests.ofFiles(owner, paths.toReversed())

  const unchanged = { missing: 0, different: 0, added: 0, examples: {} }
  assert.deepEqual(await compareFiles(before, after, ['/data', '/data/up [1]', '/data/empty']), [
    {
      path: '/data',
      total: 10,
      missing: 2,
      different: 2,
      added: 1,
      notExecutable: 1,
      examples: {
        missing: '/data/bad\uFFFD',
        different: '/data/large',
        added: '/data/zebra',
        notExecutable: '/data/-rf',
      },
    },
    { ...unchanged, path: '/data/up [1]', total: 1, missing: 1, examples: { missing: '/data/up [1]/deep/a' } },
    { ...unchanged, path: '/data/empty', total: 0 },
  ])
  assert.deepEqual(await compareFiles(before, after, ['/usr/local/bin/sort']), [
    { ...unchanged, path: '/usr/local/bin/sort', total: 1 },
  ])
})

test('a single mounted file is listed, and a folder that the first start would create is empty', async () => {
  await using rig = await Rig.open('manifest')
  using manifests = openManifests()
  using host = mkdtempDisposableSync(join(tmpdir(), 'firedrill-binds-'))
  const key = join(host.path, 'key')
  writeFileSync(key, 'first')
  const binds = [`--volume=${key}:/etc/app.key`, `--volume=${join(host.path, 'absent')}:/uploads`]
  const owner = await docker('create', `--label=${worldLabel}=${rig.name}`, ...binds, toolImage, 'true')
  const paths = ['/etc/app.key', '/uploads']
  const before = await manifests.ofFiles(owner, paths)
  writeFileSync(key, 'other')
  const compared = await compareFiles(before, await manifests.ofFiles(owner, paths), paths)
  assert.deepEqual(
    compared.map(({ total, different }) => [total, different]),
    [
      [1, 1],
      [0, 0],
    ],
  )
})

test("a folder is unwritable only if the service's user has lost its permission", async ({ signal }) => {
  await using rig = await Rig.open('manifest')
  using manifests = openManifests()
  const options = [`--label=${worldLabel}=${rig.name}`, '--network=none', '--entrypoint=bash']
  const service = await docker('run', '-d', ...options, '--user=1234', '--volume=/data', toolImage, '-c', 'sleep 600')
  const change = (script: string) => docker('exec', '--user=root', '--workdir=/data', service, 'bash', '-ec', script)
  await change(
    "mkdir 'up loads' kept shared removed other frozen sealed; chown 1234 *; chown 77 other; chmod a-w sealed",
  )
  await docker('pause', service)
  const target = { site: null, service }
  const before = await readWriteAccess(manifests.world, target, ['/data'], signal)
  await docker('unpause', service)
  assert.deepEqual(await findUnwritableFolders(manifests.world, target, ['/data'], before, signal), [])

  await change("chown 0 'up loads' shared other; chmod 777 shared; chmod a-w frozen; rmdir removed")
  assert.deepEqual(await findUnwritableFolders(manifests.world, target, ['/data'], before, signal), [
    '/data/frozen',
    '/data/up loads',
  ])

  const ofRoot = await docker(
    'run',
    '-d',
    ...options,
    '--user=root',
    `--volumes-from=${service}`,
    toolImage,
    '-c',
    'sleep 600',
  )
  assert.deepEqual(
    await findUnwritableFolders(manifests.world, { site: null, service: ofRoot }, ['/data'], before, signal),
    [],
  )
})
