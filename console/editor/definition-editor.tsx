import { useEffect, useState } from 'preact/hooks'
import type { WrittenMany } from '../../shared/api/common.ts'
import type { Comparable } from '../../shared/text/comparable.ts'
import { KINDS, type Kind } from '../../shared/definitions/kinds.ts'
import { Notice, Problem, Waiting } from '../components/notice.tsx'
import { toast } from '../components/toast.tsx'
import { useApi } from '../shell/api.ts'
import { useMay } from '../shell/session.tsx'
import { EditorViews } from './editor-views.tsx'
import './editor.css'
import { loadSchemas } from './schema/load-schemas.ts'
import type { Schemas } from './schema/schema.ts'
import { firstValue } from './schema/shape.ts'
import { ConflictDialog } from './save/conflict-dialog.tsx'
import { ReviewDialog } from './save/review-dialog.tsx'
import { savedText } from './save/rollout-notice.tsx'
import { useIssues } from './save/use-issues.ts'
import type { Stored } from './save/write.ts'
import { useDraft } from './use-draft.ts'

export type DefinitionEditorProps = {
  readonly kind: Kind
  /** Null: a new definition. */
  readonly name: string | null
  /** What a new definition begins with. */
  readonly template?: Comparable
  /** Called once the definition is saved, and gateways either serve it or were reported as behind. */
  readonly onSaved: (name: string, written: WrittenMany) => void
}

/** Edits a definition of any kind, as a form or as YAML. */
export function DefinitionEditor(props: DefinitionEditorProps) {
  const { kind, name } = props
  const path = name === null ? null : `v1/${KINDS[kind].plural}/${name}`
  const { data, error } = useApi<Stored>(path, { on: [kind] })
  const [schemas, setSchemas] = useState<Schemas | null>(null)
  const [schemaError, setSchemaError] = useState<unknown>(null)
  useEffect(() => {
    loadSchemas().then(setSchemas, setSchemaError)
  }, [])
  const isReady = name === null || data !== null
  if (schemas === null || !isReady) return <Waiting error={error ?? schemaError} />
  return <Editor key={`${kind}/${name}`} {...props} schemas={schemas} current={data} />
}

type EditorProps = DefinitionEditorProps & {
  readonly schemas: Schemas
  /** The node's current version, which may be newer than the one being edited. */
  readonly current: Stored | null
}

function Editor({ kind, name, template, schemas, current, onSaved }: EditorProps) {
  const first = current ?? template ?? emptyDefinition(schemas, kind)
  const edited = useDraft({ kind, name, first, current })
  const { draft, stored, value, isChanged, isTyped, isOutdated } = edited
  const mayWrite = useMay('write')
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
        {...{ kind, schemas, draft, issues }}
        isNew={name === null}
        onChange={edited.change}
      />
      {error === null ? null : <Problem error={error} />}
      <Footer
        {...{ mayWrite, faults }}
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
  readonly isReady: boolean
  readonly onReview: () => void
  /** Left out while there is nothing to discard. */
  readonly onDiscard?: () => void
}

function Footer({ mayWrite, faults, isReady, onReview, onDiscard }: FooterProps) {
  if (!mayWrite) {
    return <p class="muted">Your token can read definitions, but not change them.</p>
  }
  return (
    <div class="editor-actions">
      <FaultCount count={faults} />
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

function FaultCount({ count }: { readonly count: number }) {
  return (
    <p role="status" class="bad">
      {count === 0 ? '' : count === 1 ? '1 issue to fix' : `${count} issues to fix`}
    </p>
  )
}
