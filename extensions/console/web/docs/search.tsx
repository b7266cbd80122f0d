import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import { SEARCH_PATH, type SearchEntry } from '../../docs-protocol.ts'
import { createIndex, type Find, type Found } from './search-index.ts'

/** The root of the console, which contains the built script. */
const ROOT = import.meta.url.replace(/[^/]*$/, '')

/** The search field and its results. `/` and Ctrl-K focus it. The entries are loaded on its first use. */
export function Search() {
  const input = useRef<HTMLInputElement>(null)
  const [{ text, at }, setState] = useState({ text: '', at: 0 })
  const { find, status, load } = useIndex()
  const found = useMemo(() => find?.(text) ?? [], [find, text])
  const close = (): void => setState({ text: '', at: 0 })
  useLayoutEffect(() => {
    const focus = (event: KeyboardEvent): void => {
      const isShortcut = event.key === (event.ctrlKey || event.metaKey ? 'k' : '/')
      if (!isShortcut || (event.key === '/' && event.target === input.current)) return
      event.preventDefault()
      input.current?.focus()
    }
    addEventListener('keydown', focus)
    return () => removeEventListener('keydown', focus)
  }, [])
  useLayoutEffect(() => {
    document.getElementById(`result-${at}`)?.scrollIntoView({ block: 'nearest' })
  }, [at, found])
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key === 'Escape') close()
    if (event.key === 'Enter') document.getElementById(`result-${at}`)?.click()
    const step = { ArrowDown: 1, ArrowUp: found.length - 1 }[event.key]
    if (step === undefined || found.length === 0) return
    event.preventDefault()
    setState({ text, at: (at + step) % found.length })
  }
  return (
    <>
      <input
        ref={input}
        type="text"
        role="combobox"
        aria-label="Search the documentation"
        aria-controls="results"
        aria-expanded={found.length > 0}
        aria-activedescendant={found.length > 0 ? `result-${at}` : undefined}
        placeholder="Search (press /)"
        autocomplete="off"
        autocapitalize="off"
        value={text}
        onFocus={load}
        onInput={({ currentTarget }) => setState({ text: currentTarget.value, at: 0 })}
        onKeyDown={onKeyDown}
      />
      <div class="results" hidden={text === ''}>
        <p role="status">{found.length === 0 ? status : ''}</p>
        <div id="results" role="listbox" aria-label="Results">
          {found.map((each, index) => (
            <Result
              key={each.href}
              found={each}
              index={index}
              isSelected={index === at}
              onClick={close}
            />
          ))}
        </div>
      </div>
    </>
  )
}

/** `status` explains an empty list of results. After a failure, `load` tries again. */
function useIndex(): { find: Find | null; status: string; load: () => void } {
  const [state, setState] = useState<Find | 'unused' | 'loading' | 'failed'>('unused')
  const load = (): void => {
    if (state !== 'unused' && state !== 'failed') return
    setState('loading')
    void fetch(ROOT + SEARCH_PATH)
      .then(async (response) => createIndex((await response.json()) as SearchEntry[]))
      .then((find) => setState(() => find))
      .catch(() => setState('failed'))
  }
  if (typeof state === 'function') return { find: state, status: 'No results', load }
  const failure = 'The node did not send the search index. Reload the page.'
  return { find: null, status: state === 'failed' ? failure : 'Loading …', load }
}

function Result(props: { found: Found; index: number; isSelected: boolean; onClick: () => void }) {
  const { href, title, place, text, terms } = props.found
  const parts = text.split(new RegExp(`\\b(${terms.join('|')})\\b`, 'i'))
  return (
    <a
      id={`result-${props.index}`}
      role="option"
      aria-selected={props.isSelected}
      tabIndex={-1}
      href={ROOT + href}
      onClick={props.onClick}
      // Safari does not focus a clicked link, and the results are shown only while the search has the focus.
      onMouseDown={(event) => event.preventDefault()}
    >
      <strong>{title}</strong> <span class="muted">{place}</span>
      <div>{parts.map((part, at) => (at % 2 === 1 ? <mark key={at}>{part}</mark> : part))}</div>
    </a>
  )
}
