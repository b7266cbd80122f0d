import type { Kind } from '../../shared/definitions/kinds.ts'
import { Notice } from '../components/notice.tsx'
import { href } from '../shell/router.ts'

/** Reports that a definition does not exist, with a way to find out why. */
export function Gone({ kind, name }: { readonly kind: Kind; readonly name: string }) {
  return (
    <Notice type="warning">
      There is no {kind} “{name}”, or none that you may see. The history may show what happened:{' '}
      <a href={href(['history'], { kind, name })}>open it</a>
    </Notice>
  )
}
