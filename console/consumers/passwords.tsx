import { useState } from 'preact/hooks'
import type { ResponseOf } from '../../shared/api/contract.ts'
import type { CONSUMERS } from '../../shared/api/consumers.ts'
import { Confirm } from '../components/dialog.tsx'
import { TextField } from '../components/field.tsx'
import { toast } from '../components/toast.tsx'
import { useMay } from '../shell/session.tsx'
import { changeCredential } from './consumer.ts'
import { NewSecret } from './new-secret.tsx'

type Made = ResponseOf<typeof CONSUMERS.setPassword>

type PasswordsProps = { readonly consumer: string; readonly names: readonly string[] }

/** User names for basic authentication. The node generates the passwords. */
export function Passwords({ consumer, names }: PasswordsProps) {
  const mayWrite = useMay('write')
  const [isAdding, setAdding] = useState(false)
  const [revoked, setRevoked] = useState<string | null>(null)
  const [made, setMade] = useState<Made | null>(null)
  return (
    <section class="group">
      <div class="title">
        <h2>User names and passwords</h2>
        {mayWrite ? (
          <button type="button" onClick={() => setAdding(true)}>
            Set a password
          </button>
        ) : null}
      </div>
      {names.length === 0 ? (
        <p class="muted">None. APIs with the basic-auth plugin require them.</p>
      ) : (
        <ul class="credentials">
          {names.map((name) => (
            <li key={name}>
              <span>{name}</span>
              {mayWrite ? (
                <button
                  type="button"
                  class="plain danger"
                  aria-label={`Revoke ${name}`}
                  onClick={() => setRevoked(name)}
                >
                  Revoke
                </button>
              ) : null}
            </li>
          ))}
        </ul>
      )}
      {isAdding ? (
        <SetPassword consumer={consumer} onMade={setMade} onClose={() => setAdding(false)} />
      ) : null}
      {revoked === null ? null : (
        <Confirm
          title={`Revoke the password of ${revoked}?`}
          action="Revoke"
          isDanger
          onConfirm={async () => {
            await changeCredential(consumer, `DELETE passwords/${encodeURIComponent(revoked)}`)
            toast(`The password of ${revoked} was revoked.`)
          }}
          onClose={() => setRevoked(null)}
        >
          <p>Requests with this password get 401 immediately.</p>
        </Confirm>
      )}
      {made?.password === undefined ? null : (
        <NewSecret
          title={`Password of ${made.basic.username}`}
          secret={made.password}
          usage="Clients send it with the user name, by HTTP Basic authentication."
          onClose={() => setMade(null)}
        />
      )}
    </section>
  )
}

type SetPasswordProps = {
  readonly consumer: string
  readonly onMade: (made: Made) => void
  readonly onClose: () => void
}

function SetPassword({ consumer, onMade, onClose }: SetPasswordProps) {
  const [username, setUsername] = useState('')
  const set = async (): Promise<void> =>
    onMade(await changeCredential<Made>(consumer, 'POST passwords', { username }))
  return (
    <Confirm title="Set a password" action="Generate password" onConfirm={set} onClose={onClose}>
      <TextField
        label="User name"
        hint="If it exists, its password is replaced."
        value={username}
        onInput={setUsername}
        isRequired
      />
    </Confirm>
  )
}
