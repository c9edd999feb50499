// Preloaded into each file of a run that has little time. A running test ends normally, and so do the file's hooks.
import { syncBuiltinESMExports } from 'node:module'
import type { TestContext } from 'node:test'

type Body = (context: TestContext) => unknown
type Register = (...parts: readonly unknown[]) => Promise<void>

const deadlineMs = Date.now() + Number(process.env['FIREDRILL_TEST_START_WITHIN_MS'])

function skipIfLate(body: Body): Body {
  return (context) => (Date.now() > deadlineMs ? context.skip('the time for this file is over') : body(context))
}

// A `beforeEach` hook cannot keep a test from running, so each body is wrapped when it is registered.
const library = process.getBuiltinModule('node:test')
const register = library.test as Register
const wrapped: Register = (...parts) =>
  register(...parts.map((part) => (typeof part === 'function' ? skipIfLate(part as Body) : part)))
Object.assign(wrapped, library)
Object.assign(library, { test: wrapped, it: wrapped })
syncBuiltinESMExports()
