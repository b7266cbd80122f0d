import { useState } from 'preact/hooks'
import { Confirm } from '#extensions/console/web/components/dialog.tsx'
import { toast } from '#extensions/console/web/components/toast.tsx'
import { call, useApi } from '#extensions/console/web/shell/api.ts'
import type { PanelProps } from '#extensions/console/web/shell/extensions.tsx'
import { useMay } from '#extensions/console/web/shell/session.tsx'
import type { CertificateStatus } from '#shared/api/certificates.ts'

/** Orders a new certificate for a Certificate with `acme`. */
export function RenewButton({ name }: PanelProps) {
  const [isConfirming, setConfirming] = useState(false)
  const { data } = useApi<{ items: readonly CertificateStatus[] }>('v1/certificate-status', {
    on: ['Certificate'],
  })
  const status = data?.items.find((each) => each.name === name)
  if (!useMay('write') || status?.source !== 'acme') return null
  const action = status.error === undefined ? 'Renew now' : 'Retry now'
  const renew = async (): Promise<void> => {
    await call(`POST v1/certificates/${encodeURIComponent(name)}/renew`)
    toast(`A new certificate for ${name} was requested.`)
  }
  return (
    <>
      <div class="actions">
        <button type="button" onClick={() => setConfirming(true)}>
          {action}
        </button>
      </div>
      {isConfirming ? (
        <Confirm
          title={`Renew ${name}`}
          action={action}
          onConfirm={renew}
          onClose={() => setConfirming(false)}
        >
          <p>
            The cluster orders a new certificate with a new key. Each order counts towards the rate
            limits of the authority.
          </p>
        </Confirm>
      ) : null}
    </>
  )
}
