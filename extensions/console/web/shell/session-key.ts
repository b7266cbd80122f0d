import { SESSION_KEY_HEADER } from '../../session-protocol.ts'

// The session's cookie goes to every port of this host, but local storage belongs to this origin alone. Several
// consoles may be behind one proxy, each below its own path.
const ITEM = `raftway-session-key ${new URL('./', document.baseURI).pathname}`

/** The headers that make the session's cookie valid. */
export function sessionHeaders(): Readonly<Record<string, string>> {
  const key = storage()?.getItem(ITEM) ?? null
  return key === null ? {} : { [SESSION_KEY_HEADER]: key }
}

/** Stores the key of a new session for all tabs. Null removes it. */
export function keepSessionKey(key: string | null): void {
  if (key === null) storage()?.removeItem(ITEM)
  else storage()?.setItem(ITEM, key)
}

/** Moves the key out of the address, where a login by OpenID puts it before the view: `#key=…/apis`. */
export function consumeSessionKey(): void {
  const [, key, view = ''] = /^#key=([\w.~-]*)(.*)$/.exec(location.hash) ?? []
  if (key === undefined) return
  // A whole session in a link could sign someone in as the author of the link.
  const isOwnLogin = storage()?.getItem(`${ITEM} login`) !== null
  if (isOwnLogin) keepSessionKey(key)
  storage()?.removeItem(`${ITEM} login`)
  history.replaceState(null, '', `#${view}`)
}

/** Records that this browser starts a login by OpenID. */
export function expectSessionKey(): void {
  storage()?.setItem(`${ITEM} login`, 'started')
}

function storage(): Storage | null {
  try {
    return localStorage
  } catch {
    return null // The browser blocks cookies and storage. An open API works without them.
  }
}
