import { createContext, type FunctionComponent } from 'preact'
import { useContext } from 'preact/hooks'
import type { Issue } from '../../shell/api.ts'
import type { Path, Schema, Schemas } from '../schema/schema.ts'
import type { Edit } from '../text/edit-text.ts'

export type ValueFieldProps = {
  readonly label: string
  readonly path: Path
  readonly schema: Schema
  readonly value: unknown
  /** It cannot be removed. */
  readonly isRequired: boolean
  /** An optional field that is shown even without a value: emptying it removes it. */
  readonly staysShown?: boolean
  /** For elements of lists, which have a heading already. */
  readonly isUntitled?: boolean
}

/** What every part of a form needs. */
export type FormActions = {
  readonly schemas: Schemas
  /** The whole definition. */
  readonly root: unknown
  readonly edit: (edit: Edit) => void
  readonly issues: readonly Issue[]
  /** Shows a value of any type. Passed through the context, because form parts and values are mutually recursive. */
  readonly Value: FunctionComponent<ValueFieldProps>
}

const FormContext = createContext<FormActions | null>(null)

export const FormProvider = FormContext.Provider

export function useForm(): FormActions {
  const form = useContext(FormContext)
  if (form === null) throw new Error('This component must be inside a definition form.')
  return form
}

/** Returns what is wrong with the value at a path itself, or null. */
export function issueAt(issues: readonly Issue[], path: Path): string | null {
  const place = path.join('.')
  const found = issues.filter((issue) => issue.path === place).map(({ message }) => message)
  return found.length === 0 ? null : found.join('; ')
}

/** Whether something is wrong at a path or below it. */
export function hasIssueWithin(issues: readonly Issue[], path: Path): boolean {
  const place = path.join('.')
  return issues.some((issue) => issue.path === place || issue.path.startsWith(`${place}.`))
}
