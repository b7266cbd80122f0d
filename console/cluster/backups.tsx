import { useState } from 'preact/hooks'
import type { Cluster, Member } from '../../shared/api/cluster.ts'
import { Notice, Problem, Waiting } from '../components/notice.tsx'
import { Ago } from '../components/time.tsx'
import { send, useApi } from '../shell/api.ts'
import { useMay } from '../shell/session.tsx'

/** Each node's scheduled backups, and a backup download. */
export function Backups() {
  const { data, error } = useApi<Cluster>('v1/cluster', { everyMs: 10_000 })
  const mayOperate = useMay('operate')
  if (data === null) return <Waiting error={error} />
  const scheduled = data.members.filter(({ backup }) => backup !== null)
  return (
    <>
      {scheduled.length === 0 ? (
        <Notice type="info">
          Scheduled backups are off. Start nodes with <code>--backup-every 1h --backup-to DIR</code>
          to enable them.
        </Notice>
      ) : (
        <ul class="rows panel">
          {scheduled.map((member) => (
            <li key={member.name}>
              <span>
                {member.name} <span class="muted">to {member.backup?.to}</span>
              </span>
              <BackupState member={member} />
            </li>
          ))}
        </ul>
      )}
      {mayOperate ? (
        <section class="panel">
          <h2>Take a backup now</h2>
          <p>
            One file with all data of the cluster: definitions, sealed Secrets and token hashes.
            Store it as securely as your keys. <code>raftway snapshot restore</code> restores it.
          </p>
          <Download />
        </section>
      ) : null}
    </>
  )
}

/** A link could not send the key of the session, so the page fetches the file. */
function Download() {
  const [error, setError] = useState<unknown>(null)
  const [isBusy, setBusy] = useState(false)
  const download = async (): Promise<void> => {
    setBusy(true)
    setError(null)
    try {
      const response = await send('GET v1/snapshot')
      const disposition = response.headers.get('content-disposition') ?? ''
      const link = document.createElement('a')
      link.download = /filename="([^"]+)"/.exec(disposition)?.[1] ?? 'raftway.backup'
      link.href = URL.createObjectURL(await response.blob())
      link.click()
      URL.revokeObjectURL(link.href)
    } catch (reason) {
      setError(reason)
    }
    setBusy(false)
  }
  return (
    <>
      {error === null ? null : <Problem error={error} />}
      <p class="actions">
        <button type="button" disabled={isBusy} onClick={() => void download()}>
          Download
        </button>
      </p>
    </>
  )
}

function BackupState({ member }: { readonly member: Member }) {
  const { last = null, failure = null } = member.backup ?? {}
  if (failure !== null) {
    return (
      <span class="bad">
        failing since <Ago time={failure.since} />: {failure.reason}
      </span>
    )
  }
  if (last === null) return <span class="muted">none yet</span>
  return (
    <span>
      revision {last.revision}, <Ago time={last.at} />
    </span>
  )
}
