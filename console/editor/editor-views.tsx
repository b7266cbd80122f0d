import type { FunctionComponent } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type { Kind } from '../../shared/definitions/kinds.ts'
import { Notice, Waiting } from '../components/notice.tsx'
import type { Issue } from '../shell/api.ts'
import { setQuery, useRoute } from '../shell/router.ts'
import { DefinitionForm } from './form/definition-form.tsx'
import { ValueField } from './form/value-field.tsx'
import { FormProvider } from './form/form-context.ts'
import type { Schemas } from './schema/schema.ts'
import type { Draft } from './text/draft.ts'
import { editText } from './text/edit-text.ts'
import type { YamlViewProps } from './yaml/yaml-view.tsx'

export type EditorViewsProps = {
  readonly kind: Kind
  readonly isNew: boolean
  readonly schemas: Schemas
  readonly draft: Draft
  readonly issues: readonly Issue[]
  readonly onChange: (text: string) => void
}

/** The same definition as a form and as YAML. The URL selects which one is shown. */
export function EditorViews(props: EditorViewsProps) {
  const isYaml = useRoute().query['as'] === 'yaml'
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

function FormPart({ kind, isNew, schemas, draft, issues, onChange }: EditorViewsProps) {
  const schema = schemas[`${kind}Input`]
  if (schema === undefined) return <Notice type="error">The node has no schema for {kind}.</Notice>
  if (draft.faults.length > 0) {
    return (
      <Notice type="warning">
        The YAML has an error, so the form cannot be shown.{' '}
        <button type="button" class="plain" onClick={() => setQuery({ as: 'yaml' })}>
          Go to the error
        </button>
      </Notice>
    )
  }
  const actions = {
    schemas,
    issues,
    Value: ValueField,
    edit: (edit: Parameters<typeof editText>[1]) => onChange(editText(draft.text, edit)),
  }
  return (
    <FormProvider value={actions}>
      <DefinitionForm {...{ schema, isNew }} value={draft.value} />
    </FormProvider>
  )
}

/** CodeMirror is large, so it is loaded on demand. */
function YamlPart(props: EditorViewsProps) {
  const [view, setView] = useState<{ readonly Content: FunctionComponent<YamlViewProps> } | null>(
    null,
  )
  const [error, setError] = useState<unknown>(null)
  useEffect(() => {
    import('./yaml/yaml-view.tsx').then(({ YamlView }) => setView({ Content: YamlView }), setError)
  }, [])
  return view === null ? <Waiting error={error} /> : <view.Content {...props} />
}
