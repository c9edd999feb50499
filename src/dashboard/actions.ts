// The dashboard's actions. It never changes a world itself, but only forwards steps to the game day, and forwards the
// user's approvals to a waiting drill.
import { mkdir, rename, writeFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { z } from 'zod'
import { findGameDay, isFaultHidden, sendToGameDay } from '#run/game-day/client.ts'
import { readLiveDrill } from '#run/live-drill.ts'
import { offersFor } from '#plan/game-day/offers.ts'
import type { GameDayRequest } from '#schema/runbook/game-day.ts'
import type { ApprovalAnswer } from '#schema/world/live-drill.ts'
import type { Offer } from '#schema/runbook/offer.ts'
import { UserError } from '#util/errors.ts'
import { approvalFile } from '#world/host/checkout.ts'
import { isAlive } from '#world/host/process-lock.ts'
import { isRegionDead } from './compose-state.ts'
import type { WorldObservations } from './observed.ts'

export const approvalRequest = z.strictObject({ id: z.string(), approved: z.boolean() })

export async function listOffers(observed: WorldObservations, subject: string): Promise<readonly Offer[]> {
  if ((await findGameDay(observed.world)) === null) return []
  if (await isFaultHidden(observed.world))
    return offersFor(observed.topology, subject).filter(({ step }) => !('fault' in step))
  return currentOffers(observed, subject)
}

/** The offers that suit the world's state. A region's operator commands all move the primary to it. */
export function currentOffers(observed: WorldObservations, subject: string): readonly Offer[] {
  const offers = offersFor(observed.topology, subject, { mayLoseData: observed.stack?.mayLoseData === true })
  const isDead = observed.topology.regions.some((name) => subject === `region ${name}` && isRegionDead(observed, name))
  return isDead ? offers.filter(({ step }) => !('action' in step)) : offers
}

/** @throws UserError if no game day runs, or if the step is refused or fails */
export async function sendStep(world: string, request: GameDayRequest): Promise<string> {
  const { outcome, message } = await sendToGameDay(world, request)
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
