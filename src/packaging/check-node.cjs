// Ends the process if Node is too old. This file must use only syntax that an old Node can parse.

// fs.mkdtempDisposable is new in 24.4.
const [major, minor] = process.versions.node.split('.').map(Number)
if (major < 24 || (major === 24 && minor < 4)) {
  console.error(`firedrill: Node ${process.versions.node} is too old; install Node 24.4 or newer`)
  process.exit(3)
}
