import { BookOpen, Menu as MenuIcon, Search } from 'lucide-preact'
import { useEffect, useState } from 'preact/hooks'
import type { Session } from '../../session-protocol.ts'
import { useLoaded } from '../components/hooks.ts'
import logo from '../icon.svg'
import { PAGES } from '../pages.ts'
import { docsHref } from './docs.ts'
import type { Page } from './extensions.tsx'
import { href } from './router.ts'
import { Who } from './session.tsx'

type MenuProps = { readonly current: Page | null; readonly session: Session }

const SECTIONS = [...Map.groupBy(PAGES, ({ section }) => section)]

/** The header with the cluster's name and the search, and the list of pages. */
export function Menu({ current, session }: MenuProps) {
  const [isOpen, setOpen] = useState(false)
  return (
    <>
      <header class="top">
        <a class="brand" href={href([])}>
          <img src={logo} alt="" width={26} height={26} />
          Raftway
        </a>
        <span class="cluster-name" title="Set with --cluster-name">
          {session.clusterName}
        </span>
        <SearchButton />
        <a
          class="docs"
          href={docsHref(current?.docs ?? 'concepts')}
          target="_blank"
          rel="noreferrer"
        >
          <BookOpen /> Docs
        </a>
        <button
          type="button"
          class="menu-button"
          aria-label="Menu"
          aria-expanded={isOpen}
          onClick={() => setOpen(!isOpen)}
        >
          <MenuIcon />
        </button>
      </header>
      <aside class={isOpen ? 'menu open' : 'menu'}>
        <nav aria-label="Pages">
          {SECTIONS.map(([section, pages]) => (
            <div key={section}>
              {section === undefined ? null : <p>{section}</p>}
              {pages.map(({ path, title, icon: Icon }) => (
                <a
                  key={path}
                  href={href(path === '' ? [] : [path])}
                  aria-current={path === current?.path ? 'page' : undefined}
                  onClick={() => setOpen(false)}
                >
                  <Icon />
                  {title}
                </a>
              ))}
            </div>
          ))}
        </nav>
        <Who session={session} />
      </aside>
    </>
  )
}

function SearchButton() {
  const [isOpen, setOpen] = useState(false)
  useEffect(() => {
    const listen = (event: KeyboardEvent): void => {
      if (event.key !== 'k' || !(event.ctrlKey || event.metaKey) || event.defaultPrevented) return
      event.preventDefault()
      setOpen(true)
    }
    window.addEventListener('keydown', listen)
    return () => window.removeEventListener('keydown', listen)
  }, [])
  return (
    <>
      <button type="button" class="search" onClick={() => setOpen(true)}>
        <Search />
        <span>Go to …</span>
        <kbd aria-hidden="true">{navigator.userAgent.includes('Mac') ? '⌘ K' : 'Ctrl K'}</kbd>
      </button>
      {isOpen ? <LazyPalette onClose={() => setOpen(false)} /> : null}
    </>
  )
}

function LazyPalette({ onClose }: { readonly onClose: () => void }) {
  const { data } = useLoaded(() => import('./palette.tsx'))
  return data === null ? null : <data.Palette onClose={onClose} />
}
