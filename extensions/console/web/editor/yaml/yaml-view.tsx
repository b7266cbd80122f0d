import {
  autocompletion,
  type CompletionContext,
  type CompletionResult,
} from '@codemirror/autocomplete'
import { yaml } from '@codemirror/lang-yaml'
import { lintGutter, setDiagnostics } from '@codemirror/lint'
import { EditorState, type Extension } from '@codemirror/state'
import { EditorView } from '@codemirror/view'
import { basicSetup } from 'codemirror'
import { useLayoutEffect, useRef } from 'preact/hooks'
import { HighlightStyle, syntaxHighlighting } from '@codemirror/language'
import { tags } from '@lezer/highlight'
import type { Kind } from '#shared/definitions/kinds.ts'
import type { Issue } from '../../shell/api.ts'
import type { Schemas } from '../schema/schema.ts'
import type { Draft } from '../text/draft.ts'
import { placeIssues } from '../text/positions.ts'
import { suggest, type Suggestions } from '../text/suggestions.ts'
import { loadNames } from '../load-names.ts'
import { useIsManaged } from '../../definitions/managed.tsx'

type YamlViewProps = {
  readonly kind: Kind
  readonly schemas: Schemas
  readonly draft: Draft
  readonly issues: readonly Issue[]
  readonly onChange: (text: string) => void
}

/** The text of a definition, with completions and inline errors. */
export function YamlView({ kind, schemas, draft, issues, onChange }: YamlViewProps) {
  const host = useRef<HTMLDivElement>(null)
  const view = useRef<EditorView | null>(null)
  const isManaged = useIsManaged()
  const change = useRef(onChange)
  change.current = onChange
  useLayoutEffect(() => {
    if (host.current === null) return undefined
    // CodeMirror writes styles into the document, which the page's policy forbids. In a shadow root it uses style sheets that scripts
    // may construct.
    const root = host.current.shadowRoot ?? host.current.attachShadow({ mode: 'open' })
    const made = new EditorView({
      root,
      parent: root,
      state: EditorState.create({
        doc: draft.text,
        extensions: [
          basicSetup,
          yaml(),
          lintGutter(),
          THEME,
          autocompletion({ override: [(context) => complete(context, { kind, schemas })] }),
          EditorView.lineWrapping,
          EditorState.readOnly.of(isManaged),
          EditorView.contentAttributes.of({ 'aria-label': 'Definition as YAML' }),
          EditorView.updateListener.of((update) => {
            if (update.docChanged) change.current(update.state.doc.toString())
          }),
        ],
      }),
    })
    view.current = made
    return () => made.destroy()
  }, [kind, schemas])
  // Before the next event. Later, the view may hold letters that this draft lacks, and would lose them.
  useLayoutEffect(() => {
    const editor = view.current
    if (editor === null) return
    const { doc } = editor.state
    // Someone changed the text outside this view: a merge, or discarded changes.
    if (doc.toString() !== draft.text)
      editor.dispatch({ changes: { from: 0, to: doc.length, insert: draft.text } })
    const places = [...draft.faults, ...placeIssues(draft.text, issues)]
    const diagnostics = places.map((place) => ({ ...place, severity: 'error' as const }))
    editor.dispatch(setDiagnostics(editor.state, diagnostics))
  }, [draft, issues])
  return <div class="yaml-view" ref={host} />
}

type EditorSchemas = { readonly kind: Kind; readonly schemas: Schemas }

async function complete(
  context: CompletionContext,
  { kind, schemas }: EditorSchemas,
): Promise<CompletionResult | null> {
  const text = context.state.doc.toString()
  const root = schemas[`${kind}Input`]
  const found = root === undefined ? null : suggest(schemas, root, { text, offset: context.pos })
  if (found === null || (!context.explicit && found.from === context.pos)) return null
  const names = found.names === null ? [] : await loadNames(found.names)
  return { from: found.from, options: toCompletions(found, names), validFor: /^[\w.-]*$/ }
}

function toCompletions({ items, names: kind }: Suggestions, names: readonly string[]) {
  return [
    ...items.map(({ label, detail, about, insert }) => ({
      label,
      detail,
      apply: insert,
      ...(about === '' ? {} : { info: about }),
    })),
    ...names.map((label) => ({ label, detail: kind ?? '' })),
  ]
}

/** Colours are CSS variables, so the editor follows light and dark mode. */
const BASE_THEME = EditorView.theme({
  '&': {
    color: 'var(--text)',
    backgroundColor: 'var(--raised)',
    border: '1px solid var(--line-strong)',
    borderRadius: '6px',
    fontSize: '13px',
    maxHeight: 'max(320px, calc(100vh - 260px))',
  },
  '&.cm-focused': { outline: '2px solid var(--accent)' },
  '.cm-scroller': { fontFamily: 'ui-monospace, "SF Mono", Menlo, Consolas, monospace' },
  '.cm-content': { caretColor: 'var(--text)', minHeight: '200px' },
  '.cm-cursor': { borderLeftColor: 'var(--text)' },
  '.cm-gutters': {
    backgroundColor: 'var(--soft)',
    color: 'var(--muted)',
    borderRight: '1px solid var(--line)',
  },
  '.cm-activeLine, .cm-activeLineGutter': { backgroundColor: 'var(--soft)' },
  '&.cm-focused > .cm-scroller > .cm-selectionLayer .cm-selectionBackground, .cm-selectionBackground':
    { backgroundColor: 'var(--accent-soft)' },
  '.cm-tooltip, .cm-panels': {
    backgroundColor: 'var(--raised)',
    color: 'var(--text)',
    border: '1px solid var(--line-strong)',
    borderRadius: '6px',
  },
  '.cm-tooltip-autocomplete > ul > li[aria-selected]': {
    backgroundColor: 'var(--accent)',
    color: 'var(--on-accent)',
  },
  '.cm-completionInfo': { maxWidth: '340px', padding: '8px 10px' },
  '.cm-completionDetail': { color: 'inherit', fontStyle: 'normal', opacity: '0.8' },
  '.cm-diagnostic-error': { borderLeftColor: 'var(--bad)' },
  // The page's policy forbids the images that the library draws here.
  '.cm-lintRange-error, .cm-lintRange-active': {
    backgroundImage: 'none',
    textDecoration: 'underline wavy var(--bad)',
    textUnderlineOffset: '3px',
  },
  '.cm-lint-marker-error': {
    content: 'normal',
    width: '8px',
    height: '8px',
    margin: '5px 3px',
    borderRadius: '50%',
    backgroundColor: 'var(--bad)',
  },
})

const COLOURS = HighlightStyle.define([
  { tag: tags.propertyName, color: 'var(--accent)' },
  { tag: [tags.comment, tags.lineComment], color: 'var(--muted)' },
  { tag: [tags.string, tags.content], color: 'var(--text)' },
  { tag: [tags.keyword, tags.labelName, tags.typeName], color: 'var(--warning)' },
])

const THEME: Extension = [BASE_THEME, syntaxHighlighting(COLOURS)]
