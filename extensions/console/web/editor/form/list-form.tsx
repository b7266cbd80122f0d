import { useLayoutEffect, useState } from 'preact/hooks'
import { listAlternatives, type Path, type Schema, type Schemas } from '../schema/schema.ts'
import { firstValue, classifyShape } from '../schema/shape.ts'
import { hasIssueWithin, useForm } from './form-context.ts'
import type { InputProps } from './inputs.tsx'
import { isObject } from '#shared/text/json.ts'

export type ListFormProps = InputProps & { readonly element: Schema }

/** A list: plain strings as lines, and anything else as collapsible sections. */
export function ListForm(props: ListFormProps) {
  const { schemas } = useForm()
  const { element, value } = props
  const elements: readonly unknown[] = Array.isArray(value) ? value : []
  return hasLines(schemas, element) ? (
    <Lines {...props} elements={elements} />
  ) : (
    <Parts {...props} elements={elements} />
  )
}

/** Whether the elements of a list are plain texts, which one input can hold. */
export function hasLines(schemas: Schemas, element: Schema): boolean {
  return listAlternatives(schemas, element).every((form) =>
    ['text', 'choice'].includes(classifyShape(form).type),
  )
}

type ElementsProps = ListFormProps & { readonly elements: readonly unknown[] }

type LinesProps = Omit<ElementsProps, 'form' | 'value' | 'element'> & {
  readonly placeholder?: string
}

/** One string per line. The typed text is preserved as long as it represents the same list. */
export function Lines(props: LinesProps) {
  const {
    input,
    label,
    path,
    elements,
    placeholder = 'one per line',
    isRemovedEmpty = false,
  } = props
  const { edit } = useForm()
  const [text, setText] = useState(elements.join('\n'))
  const isSame = splitLines(text).join('\n') === elements.join('\n')
  // Before the next event, or it would replace what is typed meanwhile.
  useLayoutEffect(() => {
    if (!isSame) setText(elements.join('\n'))
  }, [isSame])
  const change = (next: string): void => {
    setText(next)
    const lines = splitLines(next)
    edit({ path, value: lines.length === 0 && isRemovedEmpty ? undefined : lines })
  }
  return (
    <textarea
      {...input}
      aria-label={`${label}, one per line`}
      rows={Math.min(12, Math.max(1, text.split('\n').length))}
      value={text}
      placeholder={placeholder}
      spellcheck={false}
      onInput={({ currentTarget }) => change(currentTarget.value)}
    />
  )
}

function splitLines(text: string): readonly string[] {
  return text
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line !== '')
}

/** With more sections than this, they start collapsed. */
const OPEN_MAX = 3

function Parts({ label, path, element, elements }: ElementsProps) {
  const { schemas, edit } = useForm()
  return (
    <div class="parts">
      {elements.map((each, at) => (
        <Part
          key={at}
          {...{ label, element }}
          path={[...path, at]}
          value={each}
          isOpen={elements.length <= OPEN_MAX}
        />
      ))}
      <button
        type="button"
        class="add"
        onClick={() =>
          edit({ path: [...path, elements.length], value: firstValue(schemas, element) })
        }
      >
        Add {withArticle(singular(label))}
      </button>
    </div>
  )
}

type PartProps = {
  readonly label: string
  readonly path: Path
  readonly element: Schema
  readonly value: unknown
  readonly isOpen: boolean
}

function Part({ label, path, element, value, isOpen: isOpenAtFirst }: PartProps) {
  const { edit, issues, Value } = useForm()
  const [isOpen, setOpen] = useState(isOpenAtFirst)
  const title = `${singular(label)} ${Number(path.at(-1)) + 1}`
  const isWrong = hasIssueWithin(issues, path)
  return (
    <details open={isOpen} onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>
        <span class="part-title">{title}</span> <code>{summarize(value)}</code>
        {isWrong ? <span class="badge bad">has an issue</span> : null}
      </summary>
      {isOpen ? (
        <div class="part">
          <Value {...{ path, value }} label={title} schema={element} isRequired isUntitled />
          <button
            type="button"
            class="plain danger"
            onClick={() => edit({ path, value: undefined })}
          >
            Remove {title}
          </button>
        </div>
      ) : null}
    </details>
  )
}

/** `routes` → `route`. Names of fields in the schemas are regular. */
function singular(label: string): string {
  return label
    .replace(/^[A-Z]/, (first) => first.toLowerCase())
    .replace(/ies$/, 'y')
    .replace(/(?<!s)s$/, '')
}

function withArticle(noun: string): string {
  return `${/^[aeio]/i.test(noun) ? 'an' : 'a'} ${noun}`
}

const SUMMARY_PARTS_MAX = 3

/** The first plain values of a part: `/pets/ GET`. */
function summarize(value: unknown): string {
  if (!isObject(value)) return value === undefined ? '' : JSON.stringify(value)
  return Object.values(value)
    .flatMap((each) => (Array.isArray(each) ? (each as readonly unknown[]) : [each]))
    .filter((each) => typeof each === 'string' || typeof each === 'number')
    .slice(0, SUMMARY_PARTS_MAX)
    .join(' ')
}
