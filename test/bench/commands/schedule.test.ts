import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Context, type Row, rowNames, runSeries, selectRows } from './schedule.ts'

interface FakeProject {
  readonly log: (event: string) => void
  readonly remove: () => Promise<void>
}

type Step = Row<FakeProject>['measure']

function logging(event: string): Step {
  return async ({ project }) => {
    project.log(event)
    return { seconds: 1 }
  }
}

/** Returns the events of two runs on the sides a and b. */
async function eventsOf(rows: readonly Row<FakeProject>[], signal = new AbortController().signal): Promise<string> {
  const events: string[] = []
  function createProject(side: string): FakeProject {
    const log = (event: string): void => void events.push(`${side}:${event}`)
    return { log, remove: async () => log('remove') }
  }
  await runSeries(
    { example: 'app', groups: [rows] },
    {
      sides: ['a', 'b'],
      runs: 2,
      signal,
      createProject,
      onSample: (row, side, sample) => events.push(`${side}:${row}${'error' in sample ? '!' : ''}`),
    },
  )
  return events.join(' ')
}

void test('the sides alternate, a project is prepared once, and a shared drill runs once in each round', async () => {
  const prepare = logging('prepare')
  const drill = logging('drill')
  async function measure({ once, oncePerRound }: Context<FakeProject>): ReturnType<Step> {
    await once(prepare)
    return await oncePerRound(drill)
  }
  const rounds = [
    'a:prepare a:drill a:x a:y b:prepare b:drill b:x b:y',
    'a:drill a:x a:y b:drill b:x b:y',
    'a:remove b:remove',
  ]
  assert.equal(await eventsOf(['x', 'y'].map((name) => ({ name, measure }))), rounds.join(' '))
})

void test('a single-use row gets a new project for each run, and its failure loses no other row', async () => {
  const events = await eventsOf([
    { name: 'x', isSingleUse: true, measure: () => Promise.reject(new Error('exited with 3')) },
    { name: 'y', measure: async () => ({ seconds: 1 }) },
  ])
  const round = 'a:x! a:y a:remove b:x! b:y b:remove'
  assert.equal(events, `${round} ${round}`)
})

void test('an interrupted row has no sample, and its project is removed', async () => {
  const controller = new AbortController()
  function measure(): ReturnType<Step> {
    controller.abort()
    return Promise.reject(new Error('interrupted'))
  }
  assert.equal(await eventsOf([{ name: 'x', measure }], controller.signal), 'a:remove')
})

void test('patterns select rows in the order of the catalog, and each must match', () => {
  const rows = ['small/init', 'small/map', 'large/init', 'large/map'].map((name) => ({ name, measure: logging(name) }))
  const all = [{ example: 'app', groups: [rows] }]
  assert.deepEqual(rowNames(selectRows(all, ['large/*', '*/init'])), ['small/init', 'large/init', 'large/map'])
  assert.throws(() => selectRows(all, ['*/init', 'map']), /no row matches "map"/)
})
