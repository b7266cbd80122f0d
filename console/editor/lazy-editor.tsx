import type { FunctionComponent } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { Waiting } from '../components/notice.tsx'
import type { DefinitionEditorProps } from './definition-editor.tsx'

/** The editor is large, so it is loaded on demand. */
export function LazyEditor(props: DefinitionEditorProps) {
  const [view, setView] = useState<{
    readonly Content: FunctionComponent<DefinitionEditorProps>
  } | null>(null)
  const [error, setError] = useState<unknown>(null)
  useEffect(() => {
    import('../editor/definition-editor.tsx').then(
      ({ DefinitionEditor }) => setView({ Content: DefinitionEditor }),
      setError,
    )
  }, [])
  return view === null ? <Waiting error={error} /> : <view.Content {...props} />
}
