import type { FunctionComponent } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import type { Session } from '../../shared/api/cluster.ts'
import { Notice, Waiting } from '../components/notice.tsx'
import { Toasts } from '../components/toast.tsx'
import { PAGES } from '../pages.ts'
import type { Page, PageProps } from './extensions.tsx'
import { ConnectionNotice } from './connection.tsx'
import { href, useRoute, type Route } from './router.ts'
import { SessionProvider, SignIn, useSignedIn, Who } from './session.tsx'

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
        Skip the menu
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
      <Toasts />
    </div>
  )
}

/** A link to `#content` would change the address, which belongs to the router. */
function focusContent(event: Event): void {
  event.preventDefault()
  document.getElementById('content')?.focus()
}

type MenuProps = { readonly current: Page | null; readonly session: Session }

function Menu({ current, session }: MenuProps) {
  const [isOpen, setOpen] = useState(false)
  return (
    <header class={isOpen ? 'menu open' : 'menu'}>
      <a class="brand" href={href([])}>
        Raftway
      </a>
      <button
        type="button"
        class="menu-button"
        aria-expanded={isOpen}
        onClick={() => setOpen(!isOpen)}
      >
        Menu
      </button>
      <nav aria-label="Pages">
        {PAGES.map(({ path, title }) => (
          <a
            key={path}
            href={href(path === '' ? [] : [path])}
            aria-current={path === current?.path ? 'page' : undefined}
            onClick={() => setOpen(false)}
          >
            {title}
          </a>
        ))}
      </nav>
      <Who session={session} />
    </header>
  )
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
