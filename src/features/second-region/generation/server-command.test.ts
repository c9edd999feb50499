import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { test } from 'node:test'
import { composeService } from '#compose/load/compose-model.ts'
import { withServerOptions } from './server-command.ts'

const image = {
  reference: '',
  volumes: [],
  contents: '',
  entrypoint: ['env'],
  command: ['printf', '%s|'],
}

/** The server is replaced by printf, which shows its arguments. */
const forms: readonly (readonly [string, object, string])[] = [
  ["the image's command", {}, ''],
  ['a command as text', { command: String.raw`printf %s| "" 'a b' "c\"d" e\ f` }, '|a b|c"d|e f|'],
  ['a command as a list', { command: ['printf', '%s|', 'a b', 1] }, 'a b|1|'],
  ["an entrypoint, without the image's command", { entrypoint: ['printf', '%s|'] }, ''],
  ['a shell command', { command: `sh -c 'A=1 && exec printf "%s|" "$A" "&*"'` }, '1|&*|'],
  ['a script of several lines', { command: ['sh', '-ec', 'true\nprintf "%s|" \\\n  a\n'] }, 'a|'],
  ['a script that passes its arguments on', { command: ['sh', '-c', 'printf "%s|" "$@"; true', 'sh'] }, ''],
]

for (const [name, stated, own] of forms)
  test(`the server gets its options after ${name}`, () => {
    const { entrypoint } = withServerOptions(composeService.parse(stated), image, /printf/, ['--secret', `it's $1`])
    const [program, ...argv] = entrypoint as string[]
    assert.equal(execFileSync(program!, argv, { encoding: 'utf8' }), `${own}--secret|it's $1|`)
  })

test("the server gets its options after a script that ends with the image's entrypoint", () => {
  const service = composeService.parse({ command: ['sh', '-euc', '/usr/bin/env printf "%s|" "$(echo a b)"'] })
  const { entrypoint } = withServerOptions(service, image, /server/, ['--secret'])
  const [program, ...argv] = entrypoint as string[]
  assert.equal(execFileSync(program!, argv, { encoding: 'utf8' }), 'a b|--secret|')
})

test('an image without a command is refused, also if the service adds options', () => {
  const empty = { ...image, reference: 'db:1', entrypoint: [], command: [] }
  for (const stated of [{}, { command: '--port 1' }])
    assert.throws(
      () => withServerOptions(composeService.parse(stated), empty, /server/, []),
      /no command for the image db:1/,
    )
})
