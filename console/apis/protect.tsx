import { useState } from 'preact/hooks'
import type { DefinitionResponse } from '../../shared/api/common.ts'
import { userPart } from '../../shared/text/comparable.ts'
import { toast } from '../components/toast.tsx'
import { ReviewDialog } from '../editor/save/review-dialog.tsx'
import { savedText } from '../editor/save/rollout-notice.tsx'
import { useMay } from '../shell/session.tsx'
import type { ApiSpec } from '../../shared/definitions/api.ts'

/** A button that makes an API require a key. */
export function ProtectButton({ api }: { readonly api: DefinitionResponse<ApiSpec> }) {
  const mayWrite = useMay('write')
  /** The API as it was when the dialog opened. */
  const [stored, setStored] = useState<DefinitionResponse<ApiSpec> | null>(null)
  if (!mayWrite) return null
  const end = (text: string): void => {
    setStored(null)
    toast(text)
  }
  return (
    <>
      <button type="button" onClick={() => setStored(api)}>
        Protect it
      </button>
      {stored === null ? null : (
        <ReviewDialog
          stored={stored}
          value={{ ...userPart(stored), spec: withKeys(stored.spec) }}
          why="Require API keys"
          onSaved={(written) => end(savedText(written))}
          onConflict={() => end('Someone else changed this API. Nothing was saved: try again.')}
          onClose={() => setStored(null)}
        >
          <p>
            Requests without a valid API key get 401 from now on. Keys belong to Consumers. A key is
            sent in the header X-Api-Key.
          </p>
        </ReviewDialog>
      )}
    </>
  )
}

function withKeys(spec: DefinitionResponse<ApiSpec>['spec']): DefinitionResponse<ApiSpec>['spec'] {
  return { ...spec, plugins: { ...spec.plugins, 'key-auth': {} } }
}
