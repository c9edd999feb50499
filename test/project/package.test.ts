// Runs the bundle from under node_modules, where Node refuses to load TypeScript, and without the clone's libraries.
import assert from 'node:assert/strict'
import {
  chmodSync,
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { after, before, test } from 'node:test'
import { runProcess } from '#util/child-process.ts'
import { checkout, npmCommand } from '#world/host/checkout.ts'
import { artifactPattern, hashContext, readContext } from '#world/images/context.ts'
import manifest from '../../package.json' with { type: 'json' }
import { nativeModule } from '../../src/packaging/bundle.ts'
import { stagePackage } from '../../src/packaging/package.ts'

const home = mkdtempSync(join(tmpdir(), 'firedrill-package-'))
const installed = join(home, 'node_modules/firedrill')
let bundled: readonly string[] = []

before(async () => {
  bundled = await stagePackage(installed)
  symlinkSync(join(checkout, 'node_modules', nativeModule), join(home, 'node_modules', nativeModule))
})
after(() => rmSync(home, { recursive: true }))

const read = (root: string, file: string): string => readFileSync(join(root, file), 'utf8')

async function firedrill(exitCode: number, line: string, cwd = home): Promise<string> {
  const environment = { ...process.env, HOME: cwd, XDG_CACHE_HOME: 'relative' }
  const argv = [process.execPath, join(installed, 'firedrill'), ...line.split(' ')] as const
  const result = await runProcess(argv, { cwd, environment })
  assert.equal(result.exitCode, exitCode, result.stderr)
  return result.stdout + result.stderr
}

void test('the package works in any folder, with the paths that the documentation gives', async () => {
  const help = await firedrill(0, '--help')
  assert.doesNotMatch(help, /\.\/firedrill/)
  assert.match(read(help.trim().split(' ').at(-1)!, 'how-to/common-tasks.md'), /^# Common tasks/)
  await firedrill(
    0,
    'validate region-loss runbooks/cluster/region-loss.yaml --topology examples/topologies/standard.yaml',
  )
  await firedrill(0, 'run runbooks/compare/no-fault.yaml --topology multi-writer --dry-run')
  assert.match(await firedrill(3, 'test'), /not available in an installed package/)
})

void test("a built-in runbook does not stand in for one that is missing from the user's folder", async () => {
  mkdirSync(join(home, 'own/runbooks'), { recursive: true })
  assert.match(await firedrill(3, 'validate runbooks/cluster/region-loss.yaml', join(home, 'own')), /no such file/)
})

void test('compiled code is cached only where no other user can replace it', async () => {
  const cache = '.cache/firedrill/compile-cache'
  await firedrill(0, 'validate --schema')
  assert.equal(statSync(join(home, cache)).mode & 0o777, 0o700)
  assert.notDeepEqual(globSync('*/*', { cwd: join(home, cache) }), [])
  const shared = join(home, 'shared')
  mkdirSync(shared)
  chmodSync(shared, 0o777)
  await firedrill(0, 'validate --schema', shared)
  assert.equal(existsSync(join(shared, cache)), false)
})

void test('a program that waits forever does not exit with success', async () => {
  writeFileSync(join(installed, 'dist/host/stalls.js'), '(() => new Promise(() => {}))')
  const script = "require('./dist/host/load.cjs')('stalls.js', 'stalls.cjs')"
  assert.equal((await runProcess([process.execPath, '--eval', script], { cwd: installed })).exitCode, 13)
})

void test('a Node that is older than the manifest allows is refused', async () => {
  const { engines } = JSON.parse(read(installed, 'package.json'))
  for (const loader of [join(installed, 'dist/host/load.cjs'), join(checkout, 'src/packaging/from-git.cjs')]) {
    const script = "Object.defineProperty(process.versions, 'node', { value: '24.3.0' }); require(process.argv[1])"
    const { exitCode, stderr } = await runProcess([process.execPath, '--eval', script, loader])
    assert.equal(exitCode, 3)
    assert.ok(stderr.includes(`install Node ${engines.node.replace('>=', '')} or newer`), stderr)
  }
})

void test('an installation from git builds the files of the tarball on its first run', async () => {
  // npm packs a git dependency as it packs a folder. Here, the dependencies are beside the package, as under npx.
  const modules = join(home, 'from-git/node_modules')
  const fromGit = join(modules, 'firedrill')
  const packed = await runProcess([...npmCommand, 'pack', '--json', '--dry-run'], { cwd: checkout })
  assert.equal(packed.exitCode, 0, packed.stderr)
  for (const { path } of JSON.parse(packed.stdout)[0].files) cpSync(join(checkout, path), join(fromGit, path))
  for (const name of Object.keys(manifest.dependencies)) {
    mkdirSync(dirname(join(modules, name)), { recursive: true })
    symlinkSync(join(checkout, 'node_modules', name), join(modules, name))
  }
  const argv = [join(fromGit, manifest.bin.firedrill), 'validate', 'region-loss'] as const
  const options = { cwd: home, environment: { HOME: home, PATH: dirname(process.execPath) } }

  const first = await runProcess(argv, options)
  assert.equal(first.exitCode, 0, first.stderr)
  assert.match(first.stderr, /first run: building/)
  // The bundle's name depends on the paths of the libraries.
  const filesOf = (root: string): string[] =>
    readdirSync(root, { recursive: true, encoding: 'utf8' })
      .filter((file) => !/^dist\/host\/.*\.js$/.test(file))
      .toSorted()
  assert.deepEqual(filesOf(join(fromGit, 'dist/package')), filesOf(installed))
  const second = await runProcess(argv, options)
  assert.deepEqual([second.exitCode, second.stdout, second.stderr], [0, first.stdout, ''])
})

void test('the manifest suits an installation from git', () => {
  // With any of these scripts, `npm install --global` installs a link to a temporary clone, which it then deletes.
  for (const script of ['prepare', 'prepack', 'build', 'preinstall', 'install', 'postinstall'])
    assert.equal(script in manifest.scripts, false, script)
  // npm ignores the lock file of a git dependency.
  for (const [name, version] of Object.entries(manifest.dependencies)) assert.match(version, /^\d+\.\d+\.\d+$/, name)
})

void test('the package builds the same images as the clone', () => {
  const dockerfiles = globSync('{services,src/containers}/**/Dockerfile', { cwd: checkout })
  assert.notDeepEqual(dockerfiles, [])
  for (const dockerfile of dockerfiles) {
    const context = readContext(checkout, dockerfile)
    const sources = context.sources.filter((source) => !artifactPattern.test(source))
    const hashIn = (root: string): string => hashContext(root, '', { ...context, sources }, [])
    assert.equal(hashIn(installed), hashIn(checkout), dockerfile)
  }
})

void test('no bundled module finds files or libraries relative to its own source', () => {
  const own = new Set(bundled.filter((file) => !/^(node_modules\/|replaced:|<stdin>)/.test(file)))
  const relative = [...own].filter((file) => /import\.meta|createRequire/.test(read(checkout, file)))
  // These three files are written for both layouts.
  assert.deepEqual(relative.toSorted(), [
    ...globSync('src/features/*/agent-process.ts', { cwd: checkout }),
    'src/report/html/bundle.ts',
    'src/world/host/checkout.ts',
  ])
})

void test('the package has neither tests nor the sources of the host, and has the licenses of its libraries', () => {
  assert.deepEqual(
    globSync(
      [
        '**/*.test.ts',
        '{src/{cli,extensions,judge,plan,explain,evidence,report,observe,run,experiments,dashboard,compose,features,world},shipped-stacks,chaos}/**/*.{ts,tsx}',
      ],
      {
        cwd: installed,
      },
    ),
    [],
  )
  assert.doesNotMatch(bundled.join('\n'), /^test\/|\/simulation\//m)
  const licenses = read(installed, 'THIRD-PARTY-LICENSES.txt')
  for (const name of ['zod', 'uplot', '@fastify/helmet'])
    assert.match(licenses, new RegExp(`^=+ ${name} .*\n\n[^=]*Permission is hereby granted`, 'm'))
})

void test("no hint names a clone's launcher, which works only in the clone's folder", () => {
  const files = globSync('{src,chaos,shipped-stacks}/**/*.{ts,tsx}', { cwd: checkout, exclude: ['**/*.test.ts'] })
  assert.deepEqual(
    files.filter((file) => /(?<!\.)\.\/firedrill[ ']/.test(read(checkout, file))),
    ['src/world/host/checkout.ts'],
  )
})

// Somebody else may own the name on npm.
void test('nothing tells users to install firedrill by name from npm', () => {
  const byName = /\b(npx|bunx|(npm|pnpm|yarn|bun)( global)? (i|install|add|exec|x|dlx))( +-\S+)* +firedrill(?![\w./-])/
  for (const line of ['npx firedrill run', 'npm i -g firedrill', 'npm install --global firedrill@latest'])
    assert.match(line, byName)
  const files = globSync(['**/*.{md,ts,yml,yaml,sh}', 'firedrill', '.github/**/*.yml'], {
    cwd: checkout,
    exclude: ['node_modules', 'drills', 'test'],
  })
  assert.ok(files.includes('README.md'))
  assert.deepEqual(
    files.filter((file) => byName.test(read(checkout, file))),
    [],
  )
})
