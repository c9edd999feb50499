#!/usr/bin/env node
// The executable of the package. It is CommonJS, so that an old Node reaches the version check.
if (Number.parseInt(process.versions.node) < 24) {
  console.error(`firedrill: Node ${process.versions.node} is too old; install Node 24 or newer`)
  process.exit(3)
}
void import('./dist/host/main.mjs')
