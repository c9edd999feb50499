// Preloaded into each test file. Exits a file that hangs and lists its open resources, so that the run can continue.
const limitMs = Number(process.env['FIREDRILL_TEST_FILE_LIMIT_MS'])
const timer = setTimeout(() => {
  const open = process.getActiveResourcesInfo().join(', ')
  process.stderr.write(`${process.argv[1]} timed out after ${limitMs / 1000} s; open resources: ${open}\n`)
  process.exit(1)
}, limitMs)
timer.unref()
