import { getOrCreate } from '#shared/base/get-or-create.ts'
import type { FormField } from '#shared/registry/form.ts'
import type { Control } from './compact-form.tsx'
import { check, lines, methods, rows, text } from './controls.tsx'
import { headerRules } from './header-rules.tsx'
import { LIMITS, QUOTAS } from './limits.tsx'

/** Controls have state, so each form gets the same ones whenever it is rendered. */
const CONTROLS = new WeakMap<readonly FormField[], readonly Control[]>()

/** Returns the controls for the form that a plugin declares. */
export function createControls(fields: readonly FormField[]): readonly Control[] {
  // A node may be newer than this page, or a plugin may be wrong. The generated form has such fields.
  return getOrCreate(CONTROLS, fields, () => fields.flatMap((field) => createControl(field) ?? []))
}

function createControl(field: FormField): Control | null {
  const { name } = field
  switch (field.type) {
    case 'text':
    case 'lines':
      return { text, lines }[field.type](name, field)
    case 'checkbox':
      return check(name, field.label, field.default ? 'on' : 'off')
    case 'enforce':
      return check(name, 'Reject requests (otherwise only record them)', 'on')
    case 'methods':
      return { ...methods('default', { ...field, usual: field.default }), name }
    case 'header-rules':
      return headerRules(name, field.label)
    case 'limits':
      return { ...LIMITS, name }
    case 'quotas':
      return { ...QUOTAS, name }
    case 'rows':
      return createRows(field)
    default:
      return null
  }
}

function createRows({
  name,
  noun,
  initial,
  fields,
  excludes = [],
}: Extract<FormField, { type: 'rows' }>): Control {
  const list = rows(name, {
    noun,
    create: () => ({ ...initial }),
    controls: createControls(fields),
  })
  const isPlain = (row: unknown): boolean => !excludes.some((member) => member in Object(row))
  return {
    ...list,
    isPartial: excludes.length > 0,
    fits: (value, siblings) => list.fits(value, siblings) && [value ?? []].flat().every(isPlain),
  }
}
