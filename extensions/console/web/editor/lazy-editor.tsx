import { Waiting } from '../components/notice.tsx'
import type { DefinitionEditorProps } from './definition-editor.tsx'
import { useLoaded } from '../components/hooks.ts'

/** The editor is large, so it is loaded on demand. */
export function LazyEditor(props: DefinitionEditorProps) {
  const { data, error } = useLoaded(() => import('./definition-editor.tsx'))
  return data === null ? <Waiting error={error} /> : <data.DefinitionEditor {...props} />
}
