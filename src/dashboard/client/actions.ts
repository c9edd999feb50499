// The requests that a person makes on the page.
import { useState } from 'preact/hooks'
import type { StepRequest } from '#schema/world/interactive-drill.ts'
import { post } from './api.ts'

type Step = StepRequest['step']

/** No method rejects. Each promise resolves to whether the request succeeded. */
export interface Actions {
  /** The reason why the latest request failed; empty if it did not. */
  readonly problem: string
  readonly dismissProblem: () => void
  readonly send: (step: Step) => Promise<boolean>
  readonly answer: (id: string, answer: 'confirm' | 'decline') => Promise<boolean>
}

/**
 * The ID of each pending step, by the step as JSON. A step that is repeated before its reply has the same ID, so the
 * game day runs it once.
 */
const pendingIds = new Map<string, string>()

async function sendStep(step: Step): Promise<void> {
  const key = JSON.stringify(step)
  const id = pendingIds.get(key) ?? crypto.randomUUID()
  pendingIds.set(key, id)
  await post('/api/steps', { id, step }).finally(() => pendingIds.delete(key))
}

export function useActions(): Actions {
  const [problem, setProblem] = useState('')
  async function attempt(request: Promise<unknown>): Promise<boolean> {
    setProblem('')
    try {
      await request
      return true
    } catch (error) {
      setProblem((error as Error).message)
      return false
    }
  }
  return {
    problem,
    dismissProblem: () => setProblem(''),
    send: (step) => attempt(sendStep(step)),
    answer: (id, answer) => attempt(post('/api/approval', { id, approved: answer === 'confirm' })),
  }
}
