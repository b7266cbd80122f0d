import {
  autocompletion,
  type CompletionContext,
  type CompletionResult,
} from '@codemirror/autocomplete'
import { yaml } from '@codemirror/lang-yaml'
import { lintGutter, setDiagnostics } from '@codemirror/lint'
import { EditorState } from '@codemirror/state'
import { EditorView } from '@codemirror/view'
import { basicSetup } from 'codemirror'
import { useLayoutEffect, useRef } from 'preact/hooks'
import type { Kind } from '../../../shared/definitions/kinds.ts'
import type { Issue } from '../../shell/api.ts'
import type { Schemas } from '../schema/schema.ts'
import type { Draft } from '../text/draft.ts'
import { placeIssues } from '../text/positions.ts'
import { suggest, type Suggestions } from '../text/suggestions.ts'
import { loadNames } from '../load-names.ts'
import { THEME } from './theme.ts'

export type YamlViewProps = {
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

type Known = { readonly kind: Kind; readonly schemas: Schemas }

async function complete(
  context: CompletionContext,
  { kind, schemas }: Known,
): Promise<CompletionResult | null> {
  const text = context.state.doc.toString()
  const root = schemas[`${kind}Input`]
  const found = root === undefined ? null : suggest(schemas, root, { text, offset: context.pos })
  if (found === null || (!context.explicit && found.from === context.pos)) return null
  const names = found.names === null ? [] : await loadNames(found.names)
  return { from: found.from, options: optionsOf(found, names), validFor: /^[\w.-]*$/ }
}

function optionsOf({ items, names: kind }: Suggestions, names: readonly string[]) {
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
