// DOM helpers.

/** @throws Error if the element does not exist */
export function byId(id: string): HTMLElement {
  const element = document.getElementById(id)
  if (element === null) throw new Error(`the page has no element #${id}`)
  return element
}

/**
 * Opens a modal dialog. The browser traps the focus, closes the dialog on Esc, and then restores the focus.
 * @param renderContent renders the content, which must include a title with the ID `titleId`
 */
export function openDialog(titleId: string, renderContent: (dialog: HTMLDialogElement) => void): void {
  const dialog = document.createElement('dialog')
  dialog.setAttribute('aria-labelledby', titleId)
  dialog.addEventListener('close', () => dialog.remove())
  renderContent(dialog)
  document.body.append(dialog)
  dialog.showModal()
}
