import assert from 'node:assert/strict'
import { chmodSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, relative } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { test } from 'node:test'
import { extract } from 'tar-fs'
import { artifactsOf, hashContext, packContext, readContext } from './context.ts'

const dockerfile = `ARG RUNTIME=firedrill-runtime
FROM debian AS build
COPY services/kafka/pom.xml ./
FROM \${RUNTIME}
COPY --from=build /made /made
COPY .firedrill/artifacts/runtime /opt/runtime
COPY schemas \\
  package.json /firedrill/
`

function makeCheckout(context: { after(work: () => void): void }): string {
  const root = mkdtempSync(join(tmpdir(), 'firedrill-context-'))
  context.after(() => rmSync(root, { recursive: true }))
  write(root, 'services/x/Dockerfile', dockerfile)
  write(root, 'services/kafka/pom.xml', '<project/>')
  write(root, 'schemas/sites.ts', 'export {}')
  write(root, 'schemas/sites.test.ts', 'export {}')
  write(root, 'package.json', '{}')
  write(root, '.firedrill/artifacts/runtime/.content', 'one')
  write(root, '.firedrill/artifacts/runtime/node', 'node')
  write(root, 'README.md', 'not copied')
  return root
}

function write(root: string, file: string, text: string): void {
  mkdirSync(dirname(join(root, file)), { recursive: true })
  writeFileSync(join(root, file), text)
}

function hashOf(root: string, extra: readonly string[] = []): string {
  return hashContext(root, join(root, '.firedrill/artifacts'), readContext(root, 'services/x/Dockerfile'), extra)
}

test('sources, bases and artifacts are read from the Dockerfile', (context) => {
  const read = readContext(makeCheckout(context), 'services/x/Dockerfile')
  assert.deepEqual(read.sources, ['.firedrill/artifacts/runtime', 'package.json', 'schemas', 'services/kafka/pom.xml'])
  assert.deepEqual(read.bases, ['RUNTIME'])
  assert.deepEqual(artifactsOf(read), ['runtime'])
})

test('a copy of the whole context includes only the listed sources', (context) => {
  const root = makeCheckout(context)
  write(root, 'Dockerfile', 'FROM debian\n# Sources: schemas package.json\n# Sources: services/kafka\nCOPY . /app/\n')
  assert.deepEqual(readContext(root, 'Dockerfile').sources, ['package.json', 'schemas', 'services/kafka'])
})

test('the hash depends only on the inputs of the build', (context) => {
  const root = makeCheckout(context)
  const before = hashOf(root)
  write(root, 'README.md', 'changed')
  write(root, 'schemas/sites.test.ts', 'changed')
  assert.equal(hashOf(root), before)
  const changes: readonly (readonly [string, string])[] = [
    ['schemas/sites.ts', 'changed'],
    ['schemas/new.ts', ''],
    ['.firedrill/artifacts/runtime/.content', 'two'],
    ['services/x/Dockerfile', `${dockerfile}# changed`],
  ]
  const seen = new Set([before, hashOf(root, ['another base'])])
  for (const [file, text] of changes) {
    write(root, file, text)
    seen.add(hashOf(root))
  }
  assert.equal(seen.size, changes.length + 2)
})

test('the context contains the copied files, without tests', async (context) => {
  const root = makeCheckout(context)
  const unpacked = mkdtempSync(join(tmpdir(), 'firedrill-unpacked-'))
  context.after(() => rmSync(unpacked, { recursive: true }))
  await pipeline(
    packContext(root, join(root, '.firedrill/artifacts'), readContext(root, 'services/x/Dockerfile')),
    extract(unpacked),
  )
  const names = readdirSync(unpacked, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => relative(unpacked, join(entry.parentPath, entry.name)))
  assert.deepEqual(names.sort(), [
    '.firedrill/artifacts/runtime/.content',
    '.firedrill/artifacts/runtime/node',
    'package.json',
    'schemas/sites.ts',
    'services/kafka/pom.xml',
    'services/x/Dockerfile',
  ])
})

test('the umask of the checkout affects neither the context nor the hash', async (context) => {
  const root = makeCheckout(context)
  chmodSync(join(root, 'package.json'), 0o744)
  const before = hashOf(root)
  chmodSync(join(root, 'package.json'), 0o700)
  chmodSync(join(root, 'schemas'), 0o700)
  chmodSync(join(root, 'schemas/sites.ts'), 0o600)
  assert.equal(hashOf(root), before)
  const packedFiles = new Map<string, number>()
  const packed = packContext(root, join(root, '.firedrill/artifacts'), readContext(root, 'services/x/Dockerfile'))
  const unpacked = mkdtempSync(join(tmpdir(), 'firedrill-unpacked-'))
  context.after(() => rmSync(unpacked, { recursive: true }))
  const note = (header: { readonly name: string; readonly mode: number }): boolean => {
    packedFiles.set(header.name.replace(/\/$/, ''), header.mode)
    return false
  }
  await pipeline(
    packed,
    extract(unpacked, { ignore: (_name, header) => header !== undefined && note(header as never) }),
  )
  assert.deepEqual([packedFiles.get('package.json'), packedFiles.get('schemas/sites.ts')], [0o755, 0o644])
})

test('reports a missing COPY source', (context) => {
  const root = makeCheckout(context)
  rmSync(join(root, 'package.json'))
  assert.throws(() => hashOf(root), /package\.json, which does not exist/)
})
