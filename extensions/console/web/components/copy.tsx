import { useState } from 'preact/hooks'

const SHOWN_MS = 2_000

type Props = { readonly text: string; readonly label: string }

/** A text, such as a new key or a command, with a button that copies it. */
export function Copy({ text, label }: Props) {
  return (
    <div class="copy">
      <code>{text}</code>
      <CopyButton text={text} label={label} />
    </div>
  )
}

/** A button that copies a text. `label` describes the text to screen readers. */
export function CopyButton({ text, label }: Props) {
  const [state, setState] = useState('Copy')
  const copy = async (): Promise<void> => {
    // The clipboard API is unavailable on remote pages served over plain HTTP. Users then select the text manually.
    const isDone = await navigator.clipboard?.writeText(text).then(
      () => true,
      () => false,
    )
    setState(isDone ? 'Copied' : 'Select the text and copy it manually')
    setTimeout(() => setState('Copy'), SHOWN_MS)
  }
  return (
    <button type="button" onClick={() => void copy()} aria-label={`${state}: ${label}`}>
      {state}
    </button>
  )
}
