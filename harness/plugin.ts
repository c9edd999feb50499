// The only module of harness/, chaos/ and world/ that a stack may import. See "Adding a stack" in HACKING.md.

// The stack.
export type { Stack } from './stack.ts'

// Topologies and runbooks.

// Containers.

// Drills.

// Faults.

// Analysis.

// Status and fuzzing.
export type { StatusContext } from './stack.ts'

// Commands.
export type { CommandContext } from './stack.ts'
