#!/usr/bin/env node
// The executable of the package. It is CommonJS, so that an old Node reaches the version check.
const { existsSync, mkdirSync, statSync } = require('node:fs')
const { enableCompileCache } = require('node:module')
const { homedir } = require('node:os')
const { dirname, isAbsolute, join } = require('node:path')

if (Number.parseInt(process.versions.node) < 24) {
  console.error(`firedrill: Node ${process.versions.node} is too old; install Node 24 or newer`)
  process.exit(3)
}

try {
  // oxlint-disable-next-line node/no-process-env -- the cache must be enabled before the configuration is loaded
  const stated = process.env.XDG_CACHE_HOME || ''
  const caches = isAbsolute(stated) ? stated : join(homedir(), '.cache')
  const { uid, mode } = statSync(existsSync(caches) ? caches : dirname(caches))
  // Node runs the cached code, so no other user may be able to replace it.
  if (uid === process.getuid() && (mode & 0o022) === 0) {
    const folder = join(caches, 'firedrill/compile-cache')
    mkdirSync(folder, { recursive: true, mode: 0o700 })
    enableCompileCache(folder)
  }
} catch {
  // Without a writable home folder, firedrill only starts more slowly.
}

void import('./dist/host/main.mjs')
