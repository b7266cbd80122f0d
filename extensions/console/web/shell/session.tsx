import { createContext } from 'preact'
import { useCallback, useContext, useEffect, useState } from 'preact/hooks'
import type { Session } from '../../session-protocol.ts'
import { TextField } from '../components/field.tsx'
import { Notice, Problem } from '../components/notice.tsx'
import logo from '../icon.svg'
import { API_BASE, ApiError, call, onRefused } from './api.ts'
import { onChange, openLive, useConnection } from './live.ts'
import { expectSessionKey, keepSessionKey } from './session-key.ts'
import { useAction } from '../components/hooks.ts'

type Right = NonNullable<Session['caller']>['rights'][number]

const SessionContext = createContext<Session | null>(null)
export const SessionProvider = SessionContext.Provider

/** Who uses the console, and on which node. Null outside the frame. */
export function useSession(): Session | null {
  return useContext(SessionContext)
}

/** Whether the user has a permission. Used to hide what they cannot do; the API enforces it anyway. */
export function useMay(right: Right): boolean {
  return useSession()?.caller?.rights.includes(right) ?? false
}

/** The unit of costs and budgets. */
export function useCurrency(): string {
  return useSession()?.currency ?? ''
}

const RETRY_MS = 1_000

/** Determines the current user. Retries after a rejected call, and while the node does not respond. */
export function useSignedIn(): {
  readonly session: Session | null
  readonly error: unknown
  readonly update: (session: Session) => void
} {
  const [session, setSession] = useState<Session | null>(null)
  const [error, setError] = useState<unknown>(null)
  const isRefused = useConnection().type === 'refused'
  const update = useCallback((found: Session) => {
    setSession(found)
    setError(null)
    if (found.caller !== null) openLive(new URL('v1/live', API_BASE).href)
  }, [])
  useEffect(() => {
    let timer: ReturnType<typeof setTimeout> | undefined
    const load = async (): Promise<void> => {
      try {
        update(await call<Session>('GET v1/session'))
      } catch (reason) {
        setError(reason)
        timer = setTimeout(() => void load(), RETRY_MS)
      }
    }
    void load()
    const stop = onRefused(() => void load())
    return () => {
      clearTimeout(timer)
      stop()
    }
  }, [update, isRefused])
  // The currency is in Defaults. After a failure, the old one stays.
  useEffect(
    () =>
      onChange(['Defaults'], () => void call<Session>('GET v1/session').then(setSession, () => {})),
    [],
  )
  return { session, error, update }
}

type SignInProps = { readonly session: Session; readonly onDone: (session: Session) => void }

/** Asks for a token. */
export function SignIn({ session, onDone }: SignInProps) {
  const [token, setToken] = useState('')
  const { run, isBusy, error } = useAction(async () => {
    const { key } = await call<Session>('POST v1/session', { json: { token } })
    keepSessionKey(key ?? null)
    const found = await call<Session>('GET v1/session')
    if (found.caller === null) throw new ApiError(0, { detail: NO_COOKIE })
    onDone(found)
  })
  return (
    <main class="sign-in">
      <h1>
        <img src={logo} alt="" width={36} height={36} />
        Sign in to Raftway
      </h1>
      {session.reason === null ? null : <Notice type="warning">{session.reason}</Notice>}
      <form class="panel" onSubmit={run}>
        <TextField
          label="Token"
          type="password"
          value={token}
          onInput={setToken}
          isRequired
          hint="The first node of a cluster prints the first token. An admin creates others with “raftway token create”."
        />
        {error === null ? null : <Problem error={error} />}
        <div class="actions">
          <button type="submit" class="primary" disabled={isBusy}>
            Sign in
          </button>
        </div>
      </form>
      {session.openId === null ? null : (
        <a class="button" href={openIdHref()} onClick={expectSessionKey}>
          Sign in at {session.openId}
        </a>
      )}
      <p class="muted">
        {session.clusterName} · Node {session.node} · Raftway {session.version}
      </p>
    </main>
  )
}

function openIdHref(): string {
  const url = new URL('v1/openid/start', API_BASE)
  url.search = new URLSearchParams({ base: API_BASE.href, view: location.hash }).toString()
  return url.href
}

const NO_COOKIE =
  'The token is valid, but the browser did not keep the session. Allow cookies for this address, and sign in again.'

/** The user in the menu, with a sign-out button. */
export function Who({ session }: { readonly session: Session }) {
  const { caller, node, version } = session
  const signOut = async (): Promise<void> => {
    // If the cluster cannot end the session, this browser still loses its key.
    await call('DELETE v1/session').finally(() => {
      keepSessionKey(null)
      location.reload()
    })
  }
  return (
    <div class="who">
      {caller?.via === 'token' ? (
        <p>
          {caller.name} ({caller.role}){' '}
          <button type="button" class="plain" onClick={() => void signOut()}>
            Sign out
          </button>
        </p>
      ) : null}
      <p>
        Node {node} · Raftway {version}
      </p>
    </div>
  )
}
