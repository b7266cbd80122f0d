import { foldCase } from 'raftway/http'
import { parseJson, type Member } from './json-members.ts'

/** The name of a model in a body, with the place of its JSON string, in bytes. */
export type NamedModel = { readonly name: string; readonly from: number; readonly to: number }

/** How often a call may name a model, besides in `model`. @limit Other plugins */
export const OTHER_MODELS_MAX = 32
const NESTING_MAX = 256

/** Members whose value names models: `models`, `fallbacks`, `context_window_fallbacks`, `draft_model`, `modelId`. */
const NAMES_MODELS = /(?:^|[_-])(?:models?(?:[_-]?(?:name|id))?|fallbacks?|deployment[_-]?id)$/

/** Members with the application's own data, in which `model` may mean anything. */
const CONTENT = new Set(
  `messages input prompt system instructions user metadata parameters input_schema output_schema input_examples schema
  json_schema guided_json structured_outputs documents headers`.split(/\s+/),
)

/** What a value is: the name of a model, part of an entry such as `{"small": ["large"]}`, an option, or content. */
type ValueRole = 'name' | 'entry' | 'option' | 'content'

/** Whether a member at the top level may name a model, at any depth. */
export function mayNameModels(name: string): boolean {
  return !CONTENT.has(foldCase(name))
}

/** Whether the value of a member or a query parameter with this name is a model, or a list of them. */
export function isModelMember(name: string): boolean {
  return NAMES_MODELS.test(foldCase(name)) || foldCase(name) === 'engine'
}

/**
 * Finds the models in the value of a member, at any depth. It reads the bytes, so it also finds those of duplicate members, which
 * parsers resolve differently. Null: the value is malformed, is nested too deeply, or names too many.
 */
export function findModels(body: Buffer, { name, from, to }: Member): readonly NamedModel[] | null {
  const text = body.toString('latin1', from, to)
  const found: NamedModel[] = []
  const open: { readonly meaning: ValueRole; readonly isObject: boolean }[] = []
  let meaning: ValueRole = isModelMember(name) ? 'name' : 'option'
  let last = ''
  for (let at = 0; at < text.length; at++) {
    const character = text.charAt(at)
    const parent = open.at(-1)
    if (character === '"') {
      const start = at
      at = endOfString(text, at)
      const isKey = parent?.isObject === true && last !== ':'
      if (isKey ? parent.meaning === 'content' : meaning !== 'name') continue
      const value = parseJson(body.toString('utf8', from + start, from + at + 1))
      if (typeof value !== 'string') return null
      if (isKey) meaning = classifyValue(foldCase(value), parent.meaning)
      else found.push({ name: value, from: from + start, to: from + at + 1 })
    } else if (character === '{') open.push({ meaning, isObject: true })
    else if (character === '[') {
      if (meaning === 'entry') meaning = 'name'
      open.push({ meaning, isObject: false })
    } else if (character === '}' || character === ']') meaning = open.pop()?.meaning ?? meaning
    if (character > ' ') last = character
    if (open.length > NESTING_MAX || found.length > OTHER_MODELS_MAX) return null
  }
  return found
}

function classifyValue(key: string, parent: ValueRole): ValueRole {
  if (NAMES_MODELS.test(key)) return 'name'
  if (CONTENT.has(key)) return 'content'
  return parent === 'name' ? 'entry' : 'option'
}

/** Returns the offset of the quote that closes the JSON string at `start`. */
export function endOfString(text: string, start: number): number {
  let at = start + 1
  while (at < text.length && text[at] !== '"') at += text[at] === '\\' ? 2 : 1
  return at
}
