// Shows the progress of a drill on standard error.
import type { Progress } from '#harness/drill/progress.ts'
import { showSteps } from '#world/host/progress.ts'
import { messageOf } from '#util/errors.ts'
import { showLiveLine } from './live-line.ts'

export const drillProgress: Progress = {
  async step(title, work, readStatus) {
    let outcome: { readonly value: Awaited<ReturnType<typeof work>> } | undefined
    await showSteps([
      {
        title,
        work: async (note, rename) => {
          using _line = process.stderr.isTTY ? showLiveLine(title, readStatus, rename) : null
          outcome = { value: await work(note) }
        },
      },
    ])
    if (outcome === undefined) throw new Error(`step ${title} ended without a result`)
    return outcome.value
  },

  /** On a terminal, each parallel branch gets its own line. Otherwise their output is interleaved. */
  async branches(branches) {
    if (!process.stderr.isTTY) {
      await Promise.all(branches.map((branch) => branch({ step: (title, work) => drillProgress.step(title, work) })))
      return
    }
    await showSteps(
      branches.map((branch, index) => ({
        title: `branch ${index + 1}`,
        work: async (note, rename) => {
          await branch({
            step: async (title, work, readStatus) => {
              const label = `branch ${index + 1}: ${title}`
              rename(label)
              using _line = showLiveLine(label, readStatus, rename)
              try {
                return await work(note)
              } catch (error) {
                note(`failed: ${messageOf(error)}`)
                throw error
              }
            },
          })
        },
      })),
      { concurrent: true },
    )
  },
}
