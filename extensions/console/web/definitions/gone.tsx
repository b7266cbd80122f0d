import type { Kind } from '#shared/definitions/kinds.ts'
import { Notice } from '../components/notice.tsx'
import { kindTitle } from '../history/changes-text.ts'
import { href } from '../shell/router.ts'

/** Reports that a definition does not exist, with a way to find out why. */
export function Gone({ kind, name }: { readonly kind: Kind; readonly name: string }) {
  return (
    <Notice type="warning">
      The {kindTitle(kind)} “{name}” does not exist, or you do not have access to it.{' '}
      <a href={href(['history'], { kind, name })}>Show its history</a>
    </Notice>
  )
}
