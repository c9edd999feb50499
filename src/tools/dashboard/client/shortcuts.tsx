// Single-key shortcuts. They are ignored in input fields and dialogs, and can be disabled.
import { render } from 'preact'
import { openDialog } from './dom.ts'

export interface Shortcut {
  readonly key: string
  readonly description: string
  /** The label of its button in the action bar. */
  readonly button?: string
  /** The operator command that the stack must support. */
  readonly command?: string
  readonly run: () => void
}

const storageKey = 'firedrill-shortcuts'

export function areShortcutsOn(): boolean {
  return localStorage.getItem(storageKey) !== 'off'
}

export function listenForShortcuts(shortcuts: () => readonly Shortcut[]): void {
  document.addEventListener('keydown', (event) => {
    if (event.ctrlKey || event.metaKey || event.altKey || document.querySelector('dialog[open]') !== null) return
    if (event.target instanceof HTMLElement && event.target.matches('input, select, textarea')) return
    // The help key always works, because the help dialog is where shortcuts are re-enabled.
    const shortcut = shortcuts().find((each) => each.key === event.key && (each.key === '?' || areShortcutsOn()))
    if (shortcut === undefined) return
    event.preventDefault()
    shortcut.run()
  })
}

export function openHelp(shortcuts: readonly Shortcut[]): void {
  const toggle = (event: Event): void =>
    localStorage.setItem(storageKey, (event.target as HTMLInputElement).checked ? 'on' : 'off')
  openDialog('help-title', (dialog) =>
    render(
      [
        <h2 id="help-title">Keys</h2>,
        <dl class="keys">
          {shortcuts.map(({ key, description }) => (
            <div>
              <dt>
                <kbd>{key}</kbd>
              </dt>
              <dd>{description}</dd>
            </div>
          ))}
          <div>
            <dt>
              <kbd>Esc</kbd>
            </dt>
            <dd>close a dialog</dd>
          </div>
        </dl>,
        <div class="field yes-no">
          <input type="checkbox" id="shortcuts-on" checked={areShortcutsOn()} onInput={toggle} />
          <label for="shortcuts-on">Enable single-key shortcuts</label>
        </div>,
        <div class="buttons">
          <button type="button" onClick={() => dialog.close()}>
            Close
          </button>
        </div>,
      ],
      dialog,
    ),
  )
}
