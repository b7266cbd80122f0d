import { PROOF_SECONDS } from '../settings.ts'
import { html, type Content } from './html.ts'
import { createAsset, type Visit } from './page.ts'

/** The script of the pages. It solves challenges, reads the link from a mail, and copies keys and commands. */
export const SCRIPT = createAsset(
  'js',
  `const { login, confirm } = document.forms

async function solve() {
  if (!crypto.subtle) throw new Error('The login needs a secure connection. Open this page with https.')
  const response = await fetch(login.dataset.challenge)
  const challenge = await response.json()
  if (!response.ok) throw new Error(challenge.message ?? 'The login is not available. Try again later.')
  const { nonce, salt, cost, keyLength, keyPrefix } = challenge.parameters
  const bytesOf = (hex) => Uint8Array.from(hex.match(/../g), (pair) => parseInt(pair, 16))
  const algorithm = { name: 'PBKDF2', hash: 'SHA-256', salt: bytesOf(salt), iterations: cost }
  const attempt = async (counter) => {
    const password = bytesOf(nonce + counter.toString(16).padStart(8, '0'))
    const key = await crypto.subtle.importKey('raw', password, 'PBKDF2', false, ['deriveBits'])
    const bytes = new Uint8Array(await crypto.subtle.deriveBits(algorithm, key, 8 * keyLength))
    return { counter, derivedKey: Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('') }
  }
  for (let first = 0; first < 1e6; first += 32) {
    const attempts = await Promise.all(Array.from({ length: 32 }, (_, at) => attempt(first + at)))
    const solution = attempts.find(({ derivedKey }) => derivedKey.startsWith(keyPrefix))
    if (solution) return JSON.stringify({ challenge, solution })
  }
  throw new Error('The check of your browser failed. Try again.')
}

let work = null
function startWork() {
  if (work === null || Date.now() - work.startMs > ${PROOF_SECONDS * 500})
    work = { startMs: Date.now(), proof: solve() }
  return work.proof
}

// The work is usually done by the time the address is typed.
login?.addEventListener('input', () => startWork().catch(() => (work = null)), { once: true })
login?.addEventListener('submit', async (event) => {
  event.preventDefault()
  const [button, status] = [login.querySelector('button'), login.querySelector('[role=status]')]
  button.disabled = true
  status.textContent = 'One moment…'
  try {
    login.elements.proof.value = await startWork()
    login.submit()
  } catch (error) {
    status.textContent = error.message
    button.disabled = false
  }
  work = null
})
// The back button restores the page as it was left.
addEventListener('pageshow', ({ persisted }) => persisted && login && location.replace(login.action))

// Mail scanners run scripts too, so this only fills in the form.
function readLink() {
  const [, ticket, code] = /^#([\\w-]+)\\.(\\d+)$/.exec(location.hash) ?? []
  if (!confirm || !code) return
  confirm.elements.ticket.value = ticket
  confirm.elements.code.value = code
  history.replaceState(null, '', location.pathname)
}
readLink()
addEventListener('hashchange', readLink)

for (const copy of navigator.clipboard ? document.querySelectorAll('.code .copy') : []) {
  copy.hidden = false
  copy.addEventListener('click', async () => {
    await navigator.clipboard.writeText(copy.closest('.code').querySelector('pre').textContent)
    copy.textContent = 'Copied'
    setTimeout(() => (copy.textContent = 'Copy'), 2000)
  })
}
`,
)

/** Loads the script, in the head of a page. */
export function renderScript({ base }: Visit): Content {
  return html`<script type="module" src="${base}${SCRIPT.name}"></script>`
}
