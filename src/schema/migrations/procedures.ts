// A baseline stores only a hash of its steps, which cannot be migrated. Instead, these functions rewrite today's steps
// in the forms in which earlier releases stated the same procedure.

interface Step {
  readonly hold?: number | undefined
  readonly action?: { readonly kind: string } | undefined
  readonly parallel?: readonly (Step | readonly Step[])[] | undefined
}

interface Procedure {
  readonly method: readonly Step[]
  readonly failover?: readonly Step[] | undefined
}

/** In commit 3bbdf606, the time to decide was a step before each failover, instead of the recovery plan's first. */
function withDecisionInMethod({ method, failover }: Procedure): readonly Step[] {
  const hold = failover?.[0]?.hold
  if (hold === undefined) return method
  const rewrite = (steps: readonly Step[]): readonly Step[] =>
    steps.flatMap((step) => {
      if (step.action?.kind === 'failover') return [{ hold }, step]
      if (step.parallel === undefined) return step
      return { ...step, parallel: step.parallel.map((branch) => (Array.isArray(branch) ? rewrite(branch) : branch)) }
    })
  return rewrite(method)
}

export const earlierMethods: readonly ((today: Procedure) => readonly Step[])[] = [withDecisionInMethod]
