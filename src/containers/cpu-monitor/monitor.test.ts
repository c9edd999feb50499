// The monitor on copies of the kernel's files, for each cgroup version and driver.
import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { describe, test, type TestContext } from 'node:test'
import { Kernel } from './kernel.ts'
import { readingBetween, takeSnapshot } from './monitor.ts'

const [app, monitor] = ['a'.repeat(64), 'f'.repeat(64)]

type Files = Readonly<Record<string, string>>

/** Totals since the container started. */
interface Totals {
  readonly cpuMs: number
  readonly waitsMs: Readonly<Record<number, number>>
  readonly periods?: number
  readonly throttled?: number
}

interface Layout {
  readonly ownCgroups: string
  filesOf(totals: Totals): Files
}

const threadsOf = ({ waitsMs }: Totals): string => `${Object.keys(waitsMs).join('\n')}\n`
const quotaOf = ({ periods = 0, throttled = 0 }: Totals): string => `nr_periods ${periods}\nnr_throttled ${throttled}\n`

function version1(parent: string): Layout {
  const own = `${parent}/${monitor}`
  return {
    ownCgroups: `9:name=systemd:${own}\n4:cpu,cpuacct:${own}\n3:cpuset:${own}\n0::/system.slice/containerd.service\n`,
    filesOf: (totals) => ({
      [`cgroup/cpu${parent}/${app}/cpu.stat`]: `${quotaOf(totals)}throttled_time 0\nnr_bursts 0\nburst_time 0\n`,
      [`cgroup/cpu${parent}/${app}/tasks`]: threadsOf(totals),
      [`cgroup/cpuacct${parent}/${app}/cpuacct.usage`]: `${totals.cpuMs * 1e6}\n`,
    }),
  }
}

function version2(parent: string): Layout {
  const folder = `cgroup${parent}/docker-${app}.scope`
  return {
    ownCgroups: `0::${parent}/docker-${monitor}.scope\n`,
    filesOf: (totals) => ({
      [`${folder}/cpu.stat`]: `usage_usec ${totals.cpuMs * 1e3}\nuser_usec 2141132\nsystem_usec 343098\n${quotaOf(totals)}throttled_usec 0\n`,
      [`${folder}/cgroup.threads`]: threadsOf(totals),
      [`cgroup${parent}/var-lib-docker-containers-${monitor}-mounts-shm.mount/cpu.stat`]: 'usage_usec 5\n',
    }),
  }
}

/** In each second, the two CPUs are idle for 100 ms and dockerd runs for 30 ms. */
function procFiles(second: number, { waitsMs }: Totals): Files {
  const cpu = `1213958 88281 277357 ${773_098 + 10 * second} 16121 0 15918 22928 0 0`
  const threads = Object.entries(waitsMs).map(([id, ms]) => [`proc/${id}/schedstat`, `290683 ${ms * 1e6} 2\n`] as const)
  return {
    'proc/stat': `cpu  ${cpu}\ncpu0 ${cpu}\ncpu1 ${cpu}\nintr 5\n`,
    'proc/7/comm': 'dockerd\n',
    'proc/7/stat': `7 (dockerd) S 1 7 7 0 -1 4194560 52868 2794392 74 185 ${2402 + 2 * second} ${1575 + second} ${900 * second} 2181 20 0 70\n`,
    ...Object.fromEntries(threads),
  }
}

/** Returns the reading for one second. */
function readingOf(context: TestContext, layout: Layout, before: Totals, after: Totals) {
  const root = mkdtempSync(join(tmpdir(), 'firedrill-kernel-'))
  context.after(() => rmSync(root, { recursive: true }))
  const write = (files: Files): void => {
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(root, path)), { recursive: true })
      writeFileSync(join(root, path), text)
    }
  }
  write({ 'proc/self/cgroup': layout.ownCgroups, ...procFiles(0, before), ...layout.filesOf(before) })
  const kernel = new Kernel(join(root, 'proc'), join(root, 'cgroup'))
  const first = takeSnapshot(kernel, 0n)
  write({ ...procFiles(1, after), ...layout.filesOf(after) })
  return readingBetween(first, takeSnapshot(kernel, 1_000_000_000n, first))
}

const layouts = {
  'cgroup v1 at the root': version1(''),
  'cgroup v1': version1('/docker'),
  'cgroup v2 with systemd': version2('/system.slice'),
  'rootless cgroup v2': version2('/user.slice/user-1000.slice/user@1000.service/user.slice'),
}

for (const [name, layout] of Object.entries(layouts))
  void describe(name, () => {
    const before = { cpuMs: 5000, waitsMs: { 101: 700, 102: 9000 } }
    const usageAfter = (context: TestContext, after: Totals) =>
      readingOf(context, layout, before, after).containers[app]

    void test('reports the thread that waited longest, and the use of the machine', (context) => {
      assert.deepEqual(readingOf(context, layout, before, { cpuMs: 5200, waitsMs: { 101: 1100, 102: 9300 } }), {
        fromNs: '0',
        toNs: '1000000000',
        capacityMs: 2000,
        idleMs: 100,
        engineMs: 30,
        containers: { [app]: { cpuMs: 200, waitMs: 400 } },
      })
    })

    void test('counts a new thread, and the CPU time of those that have ended', (context) => {
      assert.deepEqual(usageAfter(context, { cpuMs: 6900, waitsMs: { 103: 250 } }), { cpuMs: 1900, waitMs: 250 })
    })

    void test('counts a restarted container from zero, and omits an idle one', (context) => {
      assert.deepEqual(usageAfter(context, { cpuMs: 80, waitsMs: { 201: 60 } }), { cpuMs: 80, waitMs: 60 })
      assert.equal(usageAfter(context, before), undefined)
    })

    void test('excludes the periods in which a CPU quota was exhausted', (context) => {
      const after = { cpuMs: 5100, waitsMs: { 101: 1600 }, periods: 10 }
      assert.equal(usageAfter(context, { ...after, throttled: 10 })?.waitMs, 0)
      assert.equal(usageAfter(context, { ...after, throttled: 2 })?.waitMs, 720)
    })
  })
