import { Plus, Search, type LucideIcon } from 'lucide-preact'
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import { kindSpecs, type Kind } from '#shared/definitions/kinds.ts'
import { PAGES } from '../pages.ts'
import { useDefinitions } from './definitions.ts'
import { href } from './router.ts'
import { useMay } from './session.tsx'

type Command = {
  readonly title: string
  readonly type: string
  readonly href: string
  readonly icon: LucideIcon
}

const SHOWN_MAX = 30

const PLACES: readonly Command[] = PAGES.map(({ title, icon, path }) => ({
  title,
  icon,
  type: 'Page',
  href: href([path]),
}))

const ACTIONS: readonly Command[] = [
  { title: 'Add an API', href: href(['apis', '+new']) },
  { title: 'Add an Upstream', href: href(['upstreams', '+new']) },
  { title: 'Add a Certificate', href: href(['certificates', '+new']) },
  { title: 'Add a Consumer', href: href(['consumers', '+new']) },
  { title: 'Add a Plan', href: href(['plans', '+new']) },
  { title: 'Add a gateway', href: href(['gateways', '+new']) },
].map((each) => ({ ...each, type: 'Action', icon: Plus }))

/** The command palette: finds pages, actions and definitions by name. */
export function Palette({ onClose }: { readonly onClose: () => void }) {
  const dialog = useRef<HTMLDialogElement>(null)
  const [{ text, at }, setState] = useState({ text: '', at: 0 })
  const found = useFound(text.trim())
  useLayoutEffect(() => dialog.current?.showModal(), [])
  useLayoutEffect(() => {
    document.getElementById(`command-${at}`)?.scrollIntoView({ block: 'nearest' })
  }, [at])
  const run = (command: Command | undefined): void => {
    if (command === undefined) return
    dialog.current?.close()
    location.hash = command.href
  }
  const onKeyDown = (event: KeyboardEvent): void => {
    const step = { ArrowDown: 1, ArrowUp: found.length - 1 }[event.key]
    if (step === undefined && event.key !== 'Enter') return
    event.preventDefault()
    if (step === undefined) run(found[at])
    else setState({ text, at: (at + step) % found.length })
  }
  return (
    <dialog ref={dialog} class="palette" aria-label="Go to" closedby="any" onClose={onClose}>
      <input
        type="text"
        role="combobox"
        aria-label="Search pages, APIs and Consumers"
        aria-controls="commands"
        aria-expanded
        aria-activedescendant={`command-${at}`}
        placeholder="Search pages, APIs, Consumers …"
        autocomplete="off"
        value={text}
        onInput={({ currentTarget }) => setState({ text: currentTarget.value, at: 0 })}
        onKeyDown={onKeyDown}
      />
      <div id="commands" role="listbox" aria-label="Results">
        {found.map((command, index) => (
          <button
            type="button"
            tabIndex={-1}
            key={command.href}
            id={`command-${index}`}
            role="option"
            aria-selected={index === at}
            onPointerMove={() => setState({ text, at: index })}
            onClick={() => run(command)}
          >
            <command.icon />
            {command.title}
            <span class="hint">{command.type}</span>
          </button>
        ))}
      </div>
    </dialog>
  )
}

/** Returns the commands that contain the text: exact matches first, then those that start with it. */
function useFound(text: string): readonly Command[] {
  const actions = useMay('write') ? ACTIONS : []
  const named = [
    useNamed('Api'),
    useNamed('Consumer'),
    useNamed('Upstream'),
    useNamed('Plan'),
    useNamed('Certificate'),
  ]
  if (text === '') return [...PLACES, ...actions]
  const wanted = text.toLowerCase()
  const rank = ({ title }: Command): number =>
    title.toLowerCase().startsWith(wanted) ? Number(title.length > wanted.length) : 2
  const matches = [PLACES, ...named, actions].flatMap((list) =>
    list.filter(({ title }) => title.toLowerCase().includes(wanted)),
  )
  const searches = PAGES.flatMap(({ search }) => search?.(text) ?? [])
  return [
    ...matches.sort((a, b) => rank(a) - rank(b)).slice(0, SHOWN_MAX),
    ...searches.map((each) => ({ ...each, type: 'Search', icon: Search })),
  ]
}

function useNamed(kind: Kind): readonly Command[] {
  const { items } = useDefinitions(kind)
  return useMemo(() => {
    const { plural } = kindSpecs()[kind]
    const icon = PAGES.find(({ path }) => path === plural)?.icon ?? Search
    const type = kind === 'Api' ? 'API' : kind
    return items.map(({ name }) => ({ title: name, type, icon, href: href([plural, name]) }))
  }, [items])
}
