// The dashboard's actions. It never changes a world itself, but only forwards steps to an interactive drill, and forwards the
// user's approvals to a waiting drill.
import { mkdir, rename, writeFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { z } from 'zod'
import { findInteractiveDrill, isFaultHidden, requestOffers, submitStep } from '#run/live/interactive-drill.ts'
import { readLiveDrill } from '#run/live/live-drill.ts'
import type { Offer, StepRequest } from '#schema/world/interactive-drill.ts'
import type { ApprovalAnswer } from '#schema/world/live-drill.ts'
import { UserError } from '#util/errors.ts'
import { approvalFile } from '#world/host/checkout.ts'
import { isAlive } from '#world/host/process-lock.ts'
import type { WorldObservations } from './observed.ts'

export const approvalRequest = z.strictObject({ id: z.string(), approved: z.boolean() })

export async function listOffers({ world, stack }: WorldObservations, subject: string): Promise<readonly Offer[]> {
  if ((await findInteractiveDrill(world)) === null) return []
  // The state of the world must not show in the offers while the fault is hidden.
  const mayLoseData = stack?.mayLoseData === true && !(await isFaultHidden(world))
  return requestOffers(world, { subject, mayLoseData })
}

/** @throws UserError if no interactive drill runs, or if the step is refused or fails */
export async function sendStep(world: string, request: StepRequest): Promise<string> {
  const { outcome, message } = await submitStep(world, request)
  if (outcome === 'refused' || outcome === 'failed') throw new UserError(message)
  return message
}

export async function approve(world: string, { id, approved }: z.infer<typeof approvalRequest>): Promise<string> {
  const drill = await readLiveDrill(world)
  if (drill?.approval?.id !== id || !isAlive(drill.pid))
    throw new UserError('this approval is no longer pending: it was answered elsewhere, or the drill has ended')
  const path = approvalFile(world)
  const answer: ApprovalAnswer = { id, approved, from: 'dashboard' }
  await mkdir(dirname(path), { recursive: true })
  // Renamed into place, so that the drill never reads half of it.
  await writeFile(`${path}.${process.pid}`, JSON.stringify(answer))
  await rename(`${path}.${process.pid}`, path)
  return approved ? 'approved' : 'declined: the drill heals and ends'
}
