// The launcher on machines unlike ours: what it brings, what it refuses to run, and for whom it works.
import assert from 'node:assert/strict'
import { existsSync, globSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { chmod, cp, mkdir, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { checkout, npmCli } from '#world/host/checkout.ts'
import { type Ended, run } from '#world/host/child-process.ts'

const launcher = join(checkout, 'firedrill')

function temporaryFolder(context: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), 'firedrill-launcher-'))
  context.after(() => rmSync(folder, { recursive: true }))
  return folder
}

test('it works from any directory and through a symbolic link', async (context) => {
  const folder = temporaryFolder(context)
  symlinkSync(launcher, join(folder, 'drill'))
  const { exitCode, stdout } = await run(['./drill', '--help'], { cwd: folder })
  assert.equal(exitCode, 0)
  assert.match(stdout, /^Usage: firedrill/)
})

test('the first start brings all packages into the checkout, whatever npm and Node are told for other projects, in a path with blanks', async (context) => {
  const folder = join(temporaryFolder(context), 'a checkout with blanks')
  const left = ['node_modules', '.firedrill', '.git', 'drills'].map((each) => join(checkout, each))
  await cp(checkout, folder, { recursive: true, filter: (path) => !left.includes(path) })
  await mkdir(join(folder, '.firedrill'))
  await symlink(join(checkout, '.firedrill', 'toolchain'), join(folder, '.firedrill', 'toolchain'))
  const npmrc = join(folder, 'npmrc of a user')
  await writeFile(npmrc, 'omit[]=dev\nomit[]=optional\nglobal=true\n')
  const options = {
    environment: {
      ...process.env,
      NODE_ENV: 'production',
      NODE_OPTIONS: '--require nowhere/to/be/found',
      npm_config_userconfig: npmrc,
      npm_config_omit: 'dev',
      NPM_CONFIG_GLOBAL: 'true',
      npm_config_workspace: 'packages/mine',
    },
  }
  const drill = await run([join(folder, 'firedrill'), 'validate', 'region-loss'], options)
  assert.equal(drill.exitCode, 0, drill.stderr)
  assert.equal(existsSync(join(folder, 'node_modules', 'oxlint')), false, 'a drill needs no development packages')
  const tests = await run([join(folder, 'firedrill'), 'test', '--help'], options)
  assert.equal(tests.exitCode, 0, tests.stderr)
  assert.ok(existsSync(join(folder, 'node_modules', 'oxlint')))
  // An optional one: its program.
  assert.ok(globSync(join(folder, 'node_modules', '@oxlint', '*')).length > 0)
})

test('the registry has the Node of every platform, of exactly the content that is expected', async () => {
  const text = await readFile(launcher, 'utf8')
  const wanted = [...text.matchAll(/node_package=(\S+)\n\s+node_version=(\S+)\n\s+node_hash=(\S+)/g)]
  assert.equal(wanted.length, 4)
  for (const [, name = '', version = '', hash = ''] of wanted) {
    const seen = await run([process.execPath, npmCli, 'view', `${name}@${version}`, 'dist.integrity'])
    assert.equal(seen.stdout.trim(), hash, `${name} ${version}: ${seen.stderr}`)
  }
})

test('a Node of other content is refused, and nothing of it is run', async (context) => {
  const folder = temporaryFolder(context)
  const text = await readFile(launcher, 'utf8')
  const spoilt = text.replaceAll(/node_hash=sha512-.{8}/g, 'node_hash=sha512-AAAAAAAA')
  await writeFile(join(folder, 'firedrill'), spoilt, { mode: 0o755 })
  await cp(join(checkout, 'package.json'), join(folder, 'package.json'))
  const { exitCode, stderr } = await run([join(folder, 'firedrill'), '--help'])
  assert.equal(exitCode, 3)
  assert.match(stderr, /saw packages of other content \(none is sha512-AAAAAAAA.*nothing of them was run/)
  assert.equal(existsSync(join(folder, '.firedrill', 'toolchain')), false)
})

test('a git that turns line ends leaves scripts as they are', async (context) => {
  const folder = temporaryFolder(context)
  const git = async (...argv: readonly string[]): Promise<Ended> =>
    run(['git', '-c', 'core.autocrlf=true', '-c', 'user.name=x', '-c', 'user.email=x@y', '-C', folder, ...argv])
  if ((await git('init')).exitCode !== 0) {
    context.skip('there is no git here')
    return
  }
  for (const each of ['.gitattributes', 'firedrill']) await cp(join(checkout, each), join(folder, each))
  for (const argv of [
    ['add', '.'],
    ['commit', '-m', 'x'],
    ['rm', 'firedrill'],
    ['checkout', 'HEAD', 'firedrill'],
  ]) {
    const { exitCode, stderr } = await git(...argv)
    assert.equal(exitCode, 0, stderr)
  }
  assert.doesNotMatch(await readFile(join(folder, 'firedrill'), 'utf8'), /\r/)
})

/** A launcher whose packages are not there yet, beside a toolchain that is. */
async function halfSetUp(context: TestContext): Promise<string> {
  const folder = temporaryFolder(context)
  await mkdir(join(folder, '.firedrill'))
  for (const each of ['firedrill', 'package.json', 'package-lock.json'])
    await cp(join(checkout, each), join(folder, each))
  await symlink(join(checkout, '.firedrill', 'toolchain'), join(folder, '.firedrill', 'toolchain'))
  // It is enough to see that npm was called: there is no program to be run.
  await writeFile(join(folder, 'package-lock.json'), '{ "lockfileVersion": 3, "packages": { "": {} } }')
  await writeFile(join(folder, 'package.json'), '{ "name": "firedrill" }')
  return folder
}

test('a copy of it in another project touches nothing there', async (context) => {
  const folder = await halfSetUp(context)
  await writeFile(join(folder, 'package.json'), '{ "name": "mine" }')
  await mkdir(join(folder, 'node_modules', 'precious'), { recursive: true })
  const { exitCode, stderr } = await run([join(folder, 'firedrill'), '--version'])
  assert.equal(exitCode, 3, stderr)
  assert.match(
    stderr,
    /^firedrill: expected this file in a checkout of firedrill, saw it in .*; make a link to it.*\n$/,
  )
  assert.ok(existsSync(join(folder, 'node_modules', 'precious')))
})

test('a folder from which Node loads nothing is refused before anything is brought', async (context) => {
  const folder = await halfSetUp(context)
  for (const name of ['back\\\\slash', 'any*star', 'Latin 1: \\374']) {
    const script = 'folder=$(printf "$1"); mkdir "$folder" && cp firedrill "$folder" && "$folder/firedrill" --version'
    const { exitCode, stderr } = await run(['sh', '-c', script, 'sh', name], { cwd: folder })
    assert.equal(exitCode, 3, stderr)
    assert.match(stderr, /^firedrill: expected a path in UTF-8 without \\ and \*, which Node can load from, saw .*\n$/)
  }
})

test('programs of the system are found without a PATH', async () => {
  const { exitCode, stderr } = await run([launcher, '--version'], { environment: { PATH: '' } })
  assert.equal(exitCode, 0, stderr)
})

test('a state folder that takes no file is told with the reason', async (context) => {
  const folder = await halfSetUp(context)
  await rm(join(folder, '.firedrill'), { recursive: true })
  await symlink('/dev/full', join(folder, '.firedrill'))
  const { exitCode, stderr } = await run([join(folder, 'firedrill'), '--version'])
  assert.equal(exitCode, 3, stderr)
  assert.match(stderr, /^firedrill: cannot write to .*: (File exists|Not a directory); .*\n$/)
})

for (const [whose, holder] of [
  ['of a process that is dead', '999999999-1'],
  ['of another container, whose first process had the same id', '1-1'],
] as const)
  test(`the lock of a set-up that was killed is taken over: ${whose}`, async (context) => {
    const folder = await halfSetUp(context)
    await symlink(holder, join(folder, '.firedrill', 'setup-lock'))
    const { stderr } = await run([join(folder, 'firedrill'), '--version'])
    assert.match(stderr, /installing packages/)
    assert.doesNotMatch(stderr, /waiting for another/)
    assert.ok(!existsSync(join(folder, '.firedrill', 'setup-lock')))
  })

test('what stops the launcher itself is no failed drill: exit code 3, and a disk that takes no link is told', async (context) => {
  const folder = await halfSetUp(context)
  const programs = join(folder, 'programs')
  await mkdir(programs)
  const environment = { ...process.env, PATH: `${programs}:${process.env['PATH']}` }
  const broken = async (name: string): Promise<Ended> => {
    await writeFile(join(programs, name), '#!/bin/sh\necho "no space left on device" >&2\nexit 1\n', { mode: 0o755 })
    const ended = await run([join(folder, 'firedrill'), '--version'], { environment })
    await rm(join(programs, name))
    return ended
  }
  const linkless = await broken('ln')
  assert.equal(linkless.exitCode, 3)
  assert.match(
    linkless.stderr,
    /^firedrill: expected that links can be made in .*, saw: no space left on device; check/,
  )
  // The launcher has no words of its own for this one.
  const unremovable = await broken('rm')
  assert.equal(unremovable.exitCode, 3, unremovable.stderr)
  assert.match(unremovable.stderr, /no space left on device/)
})

test('npm keeps no compiled code where others can lay down theirs, and CDPATH leads nowhere', async (context) => {
  const folder = await halfSetUp(context)
  const others = join(folder, 'temporary')
  await mkdir(others)
  const { stderr } = await run(['sh', './firedrill', '--version'], {
    cwd: folder,
    environment: { ...process.env, TMPDIR: others, CDPATH: tmpdir(), NODE_COMPILE_CACHE: undefined },
  })
  assert.match(stderr, /installing packages/)
  assert.deepEqual(await readdir(others), [])
  assert.ok(existsSync(join(folder, '.firedrill', 'compile-cache')))
})

test('what is set for other programs ends no command', async () => {
  const nasty: Readonly<Record<string, string>> = {
    NODE_OPTIONS: '--require nowhere/to/be/found',
    NODE_CHANNEL_FD: 'abc',
    NODE_USE_ENV_PROXY: '1',
    HTTPS_PROXY: '10.0.0.1:3128',
    // Node would make it without end.
    NODE_COMPILE_CACHE: '/proc/cache',
    OPENSSL_CONF: '/etc/passwd',
    NO_COLOR: '1',
    FORCE_COLOR: '1',
    TMPDIR: 'of/others',
  }
  const { exitCode, stderr } = await run([launcher, 'validate', 'region-loss'], {
    environment: { ...process.env, ...nasty },
    timeoutMs: 120_000,
  })
  assert.equal(stderr, '')
  assert.equal(exitCode, 0)
})

test('a user without a name, a home or our locale can use it', async (context) => {
  const asNobody = ['setpriv', '--reuid=54321', '--regid=54321', '--clear-groups'] as const
  if ((await run([...asNobody, 'test', '-r', launcher])).exitCode !== 0) {
    context.skip('only root can become another user, and this checkout must be readable for him')
    return
  }
  const { exitCode, stdout, stderr } = await run([...asNobody, launcher, 'validate', 'region-loss'], {
    environment: { PATH: process.env['PATH'], LC_ALL: 'tr_TR.UTF-8', TZ: 'Pacific/Apia' },
  })
  assert.equal(exitCode, 0, stderr)
  assert.match(stdout, /region-loss/)
})

test('a checkout whose set-up another user has begun is refused at once', async (context) => {
  const folder = await halfSetUp(context)
  const asNobody = ['setpriv', '--reuid=54321', '--regid=54321', '--clear-groups'] as const
  await chmod(folder, 0o755)
  if ((await run([...asNobody, 'test', '-r', join(folder, 'firedrill')])).exitCode !== 0) {
    context.skip('only root can become another user')
    return
  }
  const { exitCode, stderr } = await run([...asNobody, join(folder, 'firedrill'), '--version'])
  assert.equal(exitCode, 3)
  assert.match(stderr, /^firedrill: cannot write to .*: Permission denied; use a checkout of your own, .*\n$/)
})
