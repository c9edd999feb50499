import type { Situation } from '../model/situation.ts'
import type { DashboardState } from '../model/state.ts'
import type { Actions } from './actions.ts'

/** The properties of each part of the page. */
export interface View extends Situation {
  readonly state: DashboardState
  readonly nowMs: number
  readonly isConnected: boolean
  /** Whether a game day accepts steps. */
  readonly canAct: boolean
  readonly actions: Actions
}

/** Keeps the keyboard's position when the focused button is about to disappear. */
export function moveFocus(id: string): void {
  document.getElementById(id)?.focus()
}
