import { Copy } from '../components/copy.tsx'
import { Dialog } from '../components/dialog.tsx'
import { Notice } from '../components/notice.tsx'

export type NewSecretProps = {
  readonly title: string
  readonly secret: string
  /** How to use it. Default: as an API key. */
  readonly usage?: string
  /** How clients send an API key. Default: in `X-Api-Key`. */
  readonly sentAs?: { readonly place: string; readonly text: string }
  readonly onClose: () => void
}

/** Shows a new secret, once. */
export function NewSecret({ title, secret, usage, sentAs, onClose }: NewSecretProps) {
  const { place, text } = sentAs ?? { place: 'header', text: `X-Api-Key: ${secret}` }
  const actions = (
    <button type="button" class="primary" onClick={onClose}>
      I have stored it
    </button>
  )
  return (
    <Dialog title={title} actions={actions} onClose={onClose}>
      <Copy text={secret} label={title} />
      <Notice type="warning">Store it now. It cannot be shown again.</Notice>
      <p>{usage ?? `Clients send it in this ${place}:`}</p>
      {usage === undefined ? <Copy text={text} label={place} /> : null}
    </Dialog>
  )
}
