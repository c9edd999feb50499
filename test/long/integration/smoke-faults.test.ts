// Plants a fault for each probe of `doctor --smoke` in the requests to Docker. An edit keeps the length of a body.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { runSmoke } from '#test/rigs/smoke.ts'

const faults = [
  ['no TUN device', '/dev/net/tun', '/dev////null', [/^TUN device: cannot open \/dev\/net\/tun/]],
  [
    'no NET_ADMIN',
    'NET_ADMIN',
    'SYS_PACCT',
    [/^TUN device: .*NET_ADMIN/, /^routing rules: .*not permitted/, /^nftables: .*not permitted/],
  ],
  ['a rule without effect', 'firedrill-pod disconnect', 'firedrill-pod  reconnect', [/^routing rules: .*no effect/]],
  ['an empty copy', 'tar -xpC', 'tar -tpC', [/^copied mount: .*Is a directory/]],
  ['a pause without effect', /\/pause\??(?= HTTP)/g, '/kill?signal=CONT', [/^pause: the container did not stop/]],
  ['no loop devices', '/dev/loop-control', '/dev/loop-missing', [/^real disks: .*loop-missing/]],
] as const

for (const [fault, original, replacement, expected] of faults)
  test(`doctor --smoke reports ${fault}, and nothing else`, async () => {
    const { exitCode, stdout } = await runSmoke((request) => request.replaceAll(original, replacement))
    assert.equal(exitCode, 3, stdout)
    const problems = stdout.match(/(?<=^PROBLEM ).*/gm) ?? []
    assert.equal(problems.length, expected.length, stdout)
    for (const [index, pattern] of expected.entries()) assert.match(problems[index]!, pattern)
  })
