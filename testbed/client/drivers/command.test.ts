import assert from 'node:assert/strict'
import { createServer, type Socket } from 'node:net'
import { test, type TestContext } from 'node:test'
import { onLines } from '#runtime/lines.ts'
import { add, listen, until } from '#test/fixtures/drivers.ts'
import { createVerifier } from '../verify.ts'
import { createCommandDriver } from './command.ts'

type Program = (
  request: { id: number; op: string; key: string },
  print: (fields: object) => void,
  socket: Socket,
) => unknown

async function start(context: TestContext, program: Program) {
  const server = createServer((socket) =>
    onLines(socket, (line) => {
      const request = JSON.parse(line) as Parameters<Program>[0]
      program(
        request,
        (fields) => socket.write(`${JSON.stringify({ id: request.id, outcome: 'ok', ...fields })}\n`),
        socket,
      )
    }),
  )
  return createCommandDriver(await listen(context, server))
}

void test('a correct command passes verification and serves final reads', async (context) => {
  const keys = new Set<string>()
  const driver = await start(context, ({ op, key }, print) => {
    if (op === 'write') keys.add(key)
    print(key === 'broken' ? { outcome: 'unknown', error: 'down' } : { found: keys.has(key) })
  })
  const read = (...names: string[]) =>
    driver.finalRead(
      names.map((key) => ({ key, id: null })),
      10_000,
    )
  assert.equal(await createVerifier(driver)(), null)
  await add(driver, 'one')
  assert.deepEqual(await read('one', 'two'), ['one'])
  await assert.rejects(read('one', 'broken'), /cannot read broken: down/)
})

void test('replies may arrive in any order', async (context) => {
  const driver = await start(context, ({ id }, print) => {
    if (id === 1) return
    print({ outcome: 'failed' })
    print({ id: 1, node: 'first' })
  })
  const [one, two] = await Promise.all([add(driver, 'one'), add(driver, 'two')])
  assert.deepEqual([one.outcome, one.node, two.outcome], ['ok', 'first', 'failed'])
})

const faults: Record<string, Program> = {
  exited: (_request, _print, socket) => socket.end(),
  'not JSON': (_request, _print, socket) => socket.write('hello\n'),
  'unexpected id': (_request, print) => print({ id: 99 }),
  'without `found`': (_request, print) => print({}),
  'never wrote': (_request, print) => print({ found: true }),
  'cannot find a key': (_request, print) => print({ found: false }),
}
for (const [message, program] of Object.entries(faults)) {
  void test(`verification reports a faulty command: ${message}`, async (context) => {
    const problem = await createVerifier(await start(context, program), 0)()
    assert.equal(problem?.cause, 'contract')
    assert.match(problem.message, new RegExp(message))
  })
}

void test('a crash makes a write unknown and shed, and the command is restarted', async (context) => {
  const driver = await start(context, ({ key }, print, socket) => (key === 'crash' ? socket.end() : print({})))
  assert.partialDeepStrictEqual(await add(driver, 'crash'), { outcome: 'unknown', shed: true })
  await until(async () => (await add(driver, 'key')).outcome === 'ok')
})

void test('a health check sends no setup, whose DDL can abort the writes of a running load', async (context) => {
  const ops: string[] = []
  const driver = await start(context, ({ op }, print) => {
    ops.push(op)
    print({ found: true })
  })
  await createVerifier(driver)({ withSetup: false })
  assert.equal(ops[0], 'write')
})
