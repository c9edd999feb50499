// The menu of a service, link or region: its state, the steps that fit it, and its links.
import type { ComponentChild } from 'preact'
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import type { Offer } from '#schema/world/interactive-drill.ts'
import { describeLink, describeRegion, describeService, linkName } from '../model/picture.ts'
import { isPossible } from '../model/situation.ts'
import type { DashboardState } from '../model/state.ts'
import { fetchOffers } from './api.ts'
import type { View } from './view.ts'

interface MenuView extends View {
  readonly subject: string
  readonly select: (subject: string | null) => void
}

function titleOf({ services, regions, links }: DashboardState, subject: string): [name: string, status: string] {
  const link = links.find(({ id }) => id === subject)
  if (link !== undefined) return [linkName(link), describeLink(link)]
  const region = regions.find(({ id }) => id === subject)
  if (region !== undefined) return [`Region ${region.name}`, describeRegion(region)]
  const service = services.find(({ id }) => id === subject)
  return [subject, service === undefined ? '' : describeService(service)]
}

interface OffersView {
  readonly state: DashboardState
  readonly subject: string
  /** The offers depend on the state of the subject, so they are fetched again when this changes. */
  readonly status: string
  readonly choose: (offer: Offer) => void
}

function Offers({ state, subject, status, choose }: OffersView): ComponentChild {
  const [offers, setOffers] = useState<readonly Offer[] | Error | null>(null)
  useEffect(() => void fetchOffers(subject).then(setOffers, setOffers), [subject, status])
  if (offers === null) return <p class="soft">Loading…</p>
  if (offers instanceof Error) return <p role="alert">{offers.message}</p>
  const possible = offers.filter((offer) => isPossible(state, subject, offer))
  if (possible.length === 0) return <p class="soft">No faults or commands are available here.</p>
  const groups = Map.groupBy(possible, ({ step }) => (step.fault === undefined ? 'Commands' : 'Faults'))
  return [...groups].map(([title, members]) => (
    <>
      <h3>{title}</h3>
      <div class="choices">
        {members.map((offer) => (
          <button key={offer.label} title={offer.summary} onClick={() => choose(offer)}>
            {offer.label}
          </button>
        ))}
      </div>
    </>
  ))
}

/** The browser traps the focus in the dialog, closes it on Esc, and then restores the focus. */
export function Menu({ state, canAct, actions, subject, select }: MenuView): ComponentChild {
  const dialog = useRef<HTMLDialogElement>(null)
  useLayoutEffect(() => {
    dialog.current!.showModal()
    dialog.current!.querySelector('button')!.focus()
  }, [subject])
  const close = (): void => dialog.current!.close()
  function choose({ step }: Offer): void {
    close()
    void actions.send(step)
  }
  function closeOnBackdrop({ target }: Event): void {
    if (target === dialog.current) close()
  }
  const [name, status] = titleOf(state, subject)
  const links = state.links.filter(({ from, to }) => from === subject || to === subject)
  const callee = state.links.find(({ id }) => id === subject)?.to ?? subject
  const isUnused = state.drill?.interactive?.unused?.includes(callee) === true
  const facts = state.regions.find(({ id }) => id === subject)?.facts ?? []
  return (
    <dialog ref={dialog} aria-labelledby="menu-title" onClose={() => select(null)} onClick={closeOnBackdrop}>
      <div>
        <div class="row">
          <h2 id="menu-title">
            {name} <span class="soft">{status}</span>
          </h2>
          <button onClick={close}>Close</button>
        </div>
        {canAct && isUnused && (
          <p role="note" class="unused">
            No request has used this service so far. A fault here would test nothing, so the game day could not pass.
            Add a request that uses it with <code>firedrill record</code>.
          </p>
        )}
        {canAct && <Offers key={subject} state={state} subject={subject} status={status} choose={choose} />}
        {!canAct && (
          <p class="soft">
            Faults are offered while <code>firedrill gameday</code> runs.
          </p>
        )}
        {links.length > 0 && <h3>Links</h3>}
        <div class="links">
          {links.map((link) => (
            <button key={link.id} onClick={() => select(link.id)}>
              {linkName(link)}
            </button>
          ))}
        </div>
        {facts.length > 0 && <h3>State</h3>}
        <dl class="facts">
          {facts.map(([fact, value, isBad]) => (
            <div class="row">
              <dt class="soft">{fact}</dt>
              <dd class={isBad ? 'failed' : ''}>{value}</dd>
            </div>
          ))}
        </dl>
      </div>
    </dialog>
  )
}
