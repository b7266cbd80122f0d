import { Fragment, type FunctionComponent } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import type { Cluster } from '#shared/api/cluster.ts'
import type { Session } from '../../session-protocol.ts'
import { Notice, Waiting } from '../components/notice.tsx'
import { Toasts } from '../components/toast.tsx'
import { PAGES } from '../pages.ts'
import type { Page, PageProps } from './extensions.tsx'
import { href, setQuery, useRoute, type Route } from './router.ts'
import { RiskDialog } from './risk-dialog.tsx'
import { Menu } from './menu.tsx'
import { SessionProvider, SignIn, useSession, useSignedIn } from './session.tsx'
import { useApi } from './api.ts'
import { useConnection } from './live.ts'
import { hasUnsaved } from './unsaved.ts'

/** The whole console: signing in, menu, current page, messages. */
export function App() {
  const { session, error, update } = useSignedIn()
  if (session === null) {
    return (
      <main class="sign-in">
        <Waiting error={error} />
      </main>
    )
  }
  if (session.caller === null) return <SignIn session={session} onDone={update} />
  return (
    <SessionProvider value={session}>
      <Frame session={session} />
    </SessionProvider>
  )
}

function Frame({ session }: { readonly session: Session }) {
  const route = useRoute()
  const [first = '', ...rest] = route.path
  const page = PAGES.find(({ path }) => path === first) ?? null
  return (
    <div class="frame">
      <a class="skip" href="#content" onClick={focusContent}>
        Skip to content
      </a>
      <Menu current={page} session={session} />
      <main id="content" class="content" tabIndex={-1}>
        <ConnectionNotice />
        {page === null ? (
          <Notice type="warning">
            There is no page “{first}”. <a href={href([])}>Go to the overview</a>
          </Notice>
        ) : (
          <PageView key={page.path} page={page} route={{ path: rest, query: route.query }} />
        )}
      </main>
      <RiskDialog />
      <Toasts />
    </div>
  )
}

/** A link to `#content` would change the address, which belongs to the router. */
function focusContent(event: Event): void {
  event.preventDefault()
  document.getElementById('content')?.focus()
}

/** Loads a page's code and shows it. */
function PageView({ page, route }: { readonly page: Page; readonly route: Route }) {
  const [view, setView] = useState<{ readonly Content: FunctionComponent<PageProps> } | null>(null)
  const [error, setError] = useState<unknown>(null)
  const isFirst = useRef(true)
  useEffect(() => {
    document.title = `${page.title} · Raftway`
    page.load().then((Content) => setView({ Content }), setError)
  }, [page])
  useEffect(() => {
    // Screen readers announce the new page. The first one is announced by the browser.
    if (view !== null && !isFirst.current) document.querySelector('h1')?.focus()
    isFirst.current = false
  }, [view])
  if (error !== null) {
    return (
      <Notice type="error">
        The page could not be loaded. The node may have been upgraded.{' '}
        <button type="button" onClick={() => location.reload()}>
          Reload
        </button>
      </Notice>
    )
  }
  return view === null ? <p class="muted">Loading …</p> : <view.Content {...route} />
}

/** Long enough for a node to restart. */
const MOVE_AFTER_MS = 4_000
const POLL_MS = 1_000

/** Reports that the node is not responding, and moves the page to another node that is. */
function ConnectionNotice() {
  const connection = useConnection()
  const { query } = useRoute()
  const { data: cluster } = useApi<Cluster>('v1/cluster', { on: ['cluster'] })
  const session = useSession()
  const others = useRef<readonly string[]>([])
  if (cluster !== null) others.current = listOtherNodes(cluster)
  const node = session?.node ?? 'The node'
  const seconds = useSecondsSince(connection.type === 'lost' ? connection.sinceMs : null)
  useEffect(() => {
    if (seconds * 1_000 < MOVE_AFTER_MS || hasUnsaved()) return
    void moveOn(others.current, node)
  }, [seconds, node])
  if (connection.type === 'lost' && seconds >= 1) {
    return (
      <Notice type="warning">
        {node} has not responded for {seconds} s. The data shown may be out of date. Retrying
        {others.current.length === 0 ? '.' : ', and looking for another node.'}
        {others.current.map((api) => (
          <Fragment key={api}>
            {' '}
            <a class="other-node" href={`${api}/console/${location.hash}`}>
              Go to {new URL(api).host}
            </a>
          </Fragment>
        ))}
      </Notice>
    )
  }
  if (query['moved'] === undefined) return null
  return (
    <Notice type="info">
      {query['moved']} did not respond, so you are on {node} now.{' '}
      <button type="button" class="plain" onClick={() => setQuery({ moved: null })}>
        Close
      </button>
    </Notice>
  )
}

/**
 * The addresses of the other nodes. None if the browser does not reach this node at its own address: a proxy in between
 * finds another node by itself.
 */
function listOtherNodes({ node, members }: Cluster): readonly string[] {
  const own = members.find(({ name }) => name === node)
  if (own === undefined || URL.parse(own.api)?.origin !== location.origin) return []
  return members
    .filter(({ name, healthy }) => name !== node && healthy)
    .map(({ api }) => api.replace(/\/$/, ''))
}

/** Opens the same view on the first node that responds. */
async function moveOn(nodes: readonly string[], lost: string): Promise<void> {
  const probes = nodes.map(async (api) => {
    // The response is opaque, but only a running node sends one.
    await fetch(`${api}/healthz`, { mode: 'no-cors', signal: AbortSignal.timeout(POLL_MS) })
    return api
  })
  const found = await Promise.any(probes).catch(() => null)
  if (found === null) return
  const mark = `${location.hash.includes('?') ? '&' : '?'}moved=${encodeURIComponent(lost)}`
  location.replace(`${found}/console/${location.hash || '#/'}${mark}`)
}

function useSecondsSince(sinceMs: number | null): number {
  const [nowMs, setNowMs] = useState(0)
  useEffect(() => {
    if (sinceMs === null) return undefined
    const timer = setInterval(() => setNowMs(Date.now()), POLL_MS)
    return () => clearInterval(timer)
  }, [sinceMs])
  return sinceMs === null ? 0 : Math.max(0, Math.floor((nowMs - sinceMs) / 1_000))
}
