import { useLayoutEffect, useState } from 'preact/hooks'
import type { WrittenMany } from '#shared/api/common.ts'
import { isSame, userPart, type Comparable } from '#shared/definitions/comparable.ts'
import { kindSpecs, type Kind } from '#shared/definitions/kinds.ts'
import { DEFINITION_BYTES_MAX } from '#shared/base/bounds.ts'
import { Notice, Problem, Waiting } from '../components/notice.tsx'
import { formatCounted } from '../components/format.ts'
import { toast } from '../components/toast.tsx'
import { useApi, type Issue } from '../shell/api.ts'
import { loadSchemas } from './schema/load-schemas.ts'
import type { Schemas } from './schema/schema.ts'
import { firstValue } from './schema/shape.ts'
import { ConflictDialog } from './save/conflict-dialog.tsx'
import { ReviewDialog } from './save/review-dialog.tsx'
import { savedText } from './save/rollout-notice.tsx'
import { useIssues } from './save/use-issues.ts'
import type { StoredDefinition } from './save/write.ts'
import { href, setQuery, useRoute } from '../shell/router.ts'
import { DefinitionForm } from './form/definition-form.tsx'
import { ValueField } from './form/value-field.tsx'
import { FormProvider } from './form/form-context.ts'
import { readDraft, type Draft } from './text/draft.ts'
import { editText, rewriteText, type Edit } from './text/edit-text.ts'
import { definitionYaml } from '#shared/definitions/definition-yaml.ts'
import { holdPage } from '../shell/unsaved.ts'
import { useLoaded } from '../components/hooks.ts'
import { asObject } from '#shared/text/json.ts'
import type { Section } from './compact/spec-form.tsx'
import { inDocumentedOrder, placedEdit } from './schema/key-order.ts'
import { withCode } from './form/with-code.tsx'
import { useIsManaged, useMayEdit } from '../definitions/managed.tsx'
import './editor.css'

/** Only kinds with their own size limit can be larger. The editor would freeze the page. */
const EDITED_CHARS_MAX = 2 * DEFINITION_BYTES_MAX

export type DefinitionEditorProps = {
  readonly kind: Kind
  /** Null: a new definition. */
  readonly name: string | null
  /** Shows only this part of an API, as a form. All parts share one draft. */
  readonly section?: Section
  /** What a new definition begins with. */
  readonly template?: Comparable
  /** Called once the definition is saved, and gateways either serve it or were reported as behind. */
  readonly onSaved: (name: string, written: WrittenMany) => void
}

/** Edits a definition of any kind, as a form or as YAML. */
export function DefinitionEditor(props: DefinitionEditorProps) {
  const { kind, name } = props
  const path = name === null ? null : `v1/${kindSpecs()[kind].plural}/${name}`
  const { data, error } = useApi<StoredDefinition>(path, { on: [kind] })
  const { data: schemas, error: schemaError } = useLoaded(loadSchemas)
  const isReady = name === null || data !== null
  if (schemas === null || !isReady) return <Waiting error={error ?? schemaError} />
  if (JSON.stringify(data).length > EDITED_CHARS_MAX)
    return (
      <Notice type="info">
        This {kind} is too large to edit here. Change its file, and run <code>raftway apply</code>.
      </Notice>
    )
  return <Editor key={`${kind}/${name}`} {...props} schemas={schemas} current={data} />
}

type EditorProps = DefinitionEditorProps & {
  readonly schemas: Schemas
  /** The node's current version, which may be newer than the one being edited. */
  readonly current: StoredDefinition | null
}

function Editor({ kind, name, section, template, schemas, current, onSaved }: EditorProps) {
  const first = inDocumentedOrder(schemas, current ?? template ?? emptyDefinition(schemas, kind))
  const edited = useDraft({ kind, name, first, current })
  const { draft, stored, value, isChanged, isTyped, isOutdated } = edited
  const mayWrite = useMayEdit()
  const [dialog, setDialog] = useState<'review' | 'conflict' | null>(null)
  const checked = mayWrite && draft.faults.length === 0 && isTyped ? draft.value : null
  const { issues, error } = useIssues(checked, { kind, name })
  const finish = (written: WrittenMany): void => {
    edited.forget()
    toast(savedText(written))
    onSaved(value.name, written)
  }
  const faults = draft.faults.length + issues.length
  return (
    <div class="editor">
      {isOutdated && isChanged && dialog === null ? (
        <Notice type="warning">
          Someone else has changed this in the meantime.{' '}
          <button type="button" class="plain" onClick={() => setDialog('conflict')}>
            See both changes
          </button>
        </Notice>
      ) : null}
      <EditorViews
        {...{ kind, section, schemas, draft, issues }}
        isNew={name === null}
        onChange={edited.change}
      />
      {error === null ? null : <Problem error={error} />}
      <Footer
        {...{ mayWrite, faults, issues, isTyped }}
        isReady={isTyped && faults === 0}
        onReview={() => setDialog('review')}
        {...(isChanged && name !== null ? { onDiscard: edited.discard } : {})}
      />
      {dialog === 'review' ? (
        <ReviewDialog
          {...{ stored, value }}
          onConflict={() => setDialog('conflict')}
          onSaved={finish}
          onClose={() => setDialog(null)}
        />
      ) : null}
      {dialog === 'conflict' ? (
        <ConflictDialog
          {...{ kind, stored }}
          mine={value}
          onMerged={(merged, next) => {
            edited.merge(merged, next)
            setDialog(null)
          }}
          onClose={() => setDialog(null)}
        />
      ) : null}
    </div>
  )
}

/** The minimal definition of a kind, derived from its schema. */
function emptyDefinition(schemas: Schemas, kind: Kind): Comparable {
  const { spec = {}, name = {} } = schemas[`${kind}Input`]?.properties ?? {}
  return { kind, name: String(firstValue(schemas, name)), spec: firstValue(schemas, spec) }
}

type FooterProps = {
  readonly mayWrite: boolean
  readonly faults: number
  readonly issues: readonly Issue[]
  readonly isTyped: boolean
  readonly isReady: boolean
  readonly onReview: () => void
  /** Left out while there is nothing to discard. */
  readonly onDiscard?: () => void
}

function Footer({ mayWrite, faults, issues, isTyped, isReady, onReview, onDiscard }: FooterProps) {
  if (useIsManaged()) return null
  if (!mayWrite) {
    return <p class="muted">Your token can read definitions, but not change them.</p>
  }
  return (
    <div class="editor-actions">
      <p role="status" class={faults === 0 ? 'muted' : 'bad'}>
        {faults > 0 ? faultText(faults, issues[0]) : isTyped ? 'You have unsaved changes.' : ''}
      </p>
      <div class="actions">
        {onDiscard === undefined ? null : (
          <button type="button" onClick={onDiscard}>
            Discard changes
          </button>
        )}
        <button type="button" class="primary" disabled={!isReady} onClick={onReview}>
          Review and save
        </button>
      </div>
    </div>
  )
}

/** Includes the first issue, because it may be on another tab or in a closed route. */
function faultText(count: number, first: Issue | undefined) {
  const text = `${formatCounted(count, 'issue')} to fix`
  return first === undefined ? text : withCode(`${text}: \`${first.path}\` ${first.message}`)
}

type EditorViewsProps = {
  readonly kind: Kind
  readonly section: Section | undefined
  readonly isNew: boolean
  readonly schemas: Schemas
  readonly draft: Draft
  readonly issues: readonly Issue[]
  readonly onChange: (text: string) => void
}

/** The same definition as a form and as YAML. The URL selects which one is shown. */
function EditorViews(props: EditorViewsProps) {
  const isYaml = useRoute().query['as'] === 'yaml'
  if (props.section !== undefined) return <FormPart {...props} />
  return (
    <>
      <div class="view-choice" role="group" aria-label="Edit as">
        <button type="button" aria-pressed={!isYaml} onClick={() => setQuery({ as: null })}>
          Form
        </button>
        <button type="button" aria-pressed={isYaml} onClick={() => setQuery({ as: 'yaml' })}>
          YAML
        </button>
      </div>
      {isYaml ? <YamlPart {...props} /> : <FormPart {...props} />}
    </>
  )
}

function FormPart({ kind, section, isNew, schemas, draft, issues, onChange }: EditorViewsProps) {
  const mayWrite = useMayEdit()
  const { path } = useRoute()
  const schema = schemas[`${kind}Input`]
  if (schema === undefined) return <Notice type="error">The node has no schema for {kind}.</Notice>
  if (draft.faults.length > 0) {
    return (
      <Notice type="warning">
        The YAML has an error, so the form cannot be shown.{' '}
        <a
          href={href(section === undefined ? path : [...path.slice(0, -1), 'edit'], { as: 'yaml' })}
        >
          Go to the error
        </a>
      </Notice>
    )
  }
  const actions = {
    schemas,
    issues,
    Value: ValueField,
    root: draft.value,
    edit: (edit: Edit) =>
      onChange(editText(draft.text, placedEdit(schemas, { schema, value: draft.value }, edit))),
  }
  return (
    <FormProvider value={actions}>
      <fieldset class="form-fields" disabled={!mayWrite}>
        <DefinitionForm {...{ schema, isNew, section }} value={draft.value} />
      </fieldset>
    </FormProvider>
  )
}

/** CodeMirror is large, so it is loaded on demand. */
function YamlPart(props: EditorViewsProps) {
  const { data, error } = useLoaded(() => import('./yaml/yaml-view.tsx'))
  return data === null ? <Waiting error={error} /> : <data.YamlView {...props} />
}

type DraftOptions = {
  readonly kind: Kind
  /** Null: a new definition. */
  readonly name: string | null
  /** The initial definition. */
  readonly first: Comparable
  /** The node's current version, which may be newer than the one being edited. */
  readonly current: StoredDefinition | null
}

/** A definition while someone edits it. */
type EditedDraft = {
  readonly draft: Draft
  /** The version that was edited. Null: there is none yet. */
  readonly stored: StoredDefinition | null
  /** The parsed text, to the extent that it is a definition. The node validates it. */
  readonly value: Comparable
  readonly isChanged: boolean
  /** The user has typed something. Until then, a new definition shows no errors. */
  readonly isTyped: boolean
  /** Someone else saved a newer version. */
  readonly isOutdated: boolean
  readonly change: (text: string) => void
  readonly discard: () => void
  /** Adopts a merged value, based on the newest version. */
  readonly merge: (value: unknown, stored: StoredDefinition | null) => void
  /** Discards the draft after a save. */
  readonly forget: () => void
}

/** Keeps what someone types until it is saved or discarded, even while another page is shown. */
function useDraft({ kind, name, first, current }: DraftOptions): EditedDraft {
  const key = `${kind}/${name ?? ''}`
  const fresh = (): State => ({ stored: current, draft: readDraft(definitionYaml(first)) })
  const [state, setState] = useState((): State => {
    const kept = drafts.get(key)
    return kept === undefined ? fresh() : { ...kept, draft: readDraft(kept.draft.text) }
  })
  const { draft, stored } = state
  const given = asObject(draft.value)
  const ownName = typeof given['name'] === 'string' ? given['name'] : ''
  const value = userPart({ ...given, kind, name: name ?? ownName })
  const isChanged = draft.faults.length > 0 || stored === null || !isSame(stored, value)
  const isOutdated = current !== null && current.revision !== stored?.revision
  const isTyped = isChanged && (stored !== null || draft.text !== definitionYaml(first))
  // Before the next event, which may be another letter or a click that leaves the page.
  useLayoutEffect(() => {
    keepDraft(key, isTyped ? state : null)
  }, [key, draft.text, stored, isTyped])
  useLayoutEffect(() => {
    // Nothing was typed yet: the newest version is the one to edit.
    if (isOutdated && !isChanged) setState(fresh())
  }, [isOutdated, isChanged])
  return {
    draft,
    stored,
    value,
    isChanged,
    isTyped,
    isOutdated,
    change: (text) => setState({ stored, draft: readDraft(text, draft.value) }),
    discard: () => setState(fresh()),
    merge: (merged, next) =>
      setState({ stored: next, draft: readDraft(rewriteText(draft.text, merged), merged) }),
    forget: () => keepDraft(key, null),
  }
}

type State = { readonly stored: StoredDefinition | null; readonly draft: Draft }

/** Unsaved drafts by kind and name. They outlive a visit to another page. */
const drafts = new Map<string, State>()
let release: (() => void) | null = null

/** Null: saved or discarded. */
function keepDraft(key: string, draft: State | null): void {
  if (draft === null) drafts.delete(key)
  else drafts.set(key, draft)
  if (drafts.size > 0) release ??= holdPage()
  else {
    release?.()
    release = null
  }
}
