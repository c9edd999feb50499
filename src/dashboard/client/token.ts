// The dashboard token arrives in the URL fragment, which browsers never send, and is kept in session storage.
const key = 'firedrill-token'

/** Moves the token from the URL into session storage. */
export function takeToken(): void {
  const urlToken = new URLSearchParams(location.hash.slice(1)).get('token')
  if (urlToken === null) return
  sessionStorage.setItem(key, urlToken)
  history.replaceState(null, '', `${location.pathname}${location.search}`)
}

export function authorization(): Readonly<Record<string, string>> {
  const token = sessionStorage.getItem(key)
  return token === null ? {} : { authorization: `Bearer ${token}` }
}
