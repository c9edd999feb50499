// The dashboard token arrives in the URL fragment, which browsers never send, and is kept in session storage.
const key = 'firedrill-token'

/** Moves the token from the URL into session storage. Returns whether the URL had one. */
export function takeToken(): boolean {
  const urlToken = new URLSearchParams(location.hash.slice(1)).get('token')
  if (urlToken === null) return false
  sessionStorage.setItem(key, urlToken)
  history.replaceState(null, '', `${location.pathname}${location.search}`)
  return true
}

export function authorization(): Readonly<Record<string, string>> {
  const token = sessionStorage.getItem(key)
  return token === null ? {} : { authorization: `Bearer ${token}` }
}
