/** The form in which the console edits the most common options of a plugin. It generates one for the others from their schema. */
export type PluginForm = {
  /** The options of a newly added plugin. Default: none. */
  readonly initial?: object
  readonly fields: readonly FormField[]
}

/** One control of a form. `name` is that of its option. */
export type FormField = { readonly name: string } & (
  | {
      /** `lines` edits a list of strings. */
      readonly type: 'text' | 'lines'
      readonly label: string
      /** What applies while the option is unset, or an example. */
      readonly placeholder?: string
      readonly hint?: string
      readonly size?: 'small' | 'medium' | 'large' | 'full'
      /** The option allows more than the control offers, so the generated form has it too. */
      readonly isPartial?: true
    }
  | { readonly type: 'checkbox'; readonly label: string; readonly default?: true }
  | {
      readonly type: 'methods'
      readonly offered?: readonly string[]
      readonly default: readonly string[]
    }
  | { readonly type: 'header-rules'; readonly label: string }
  | { readonly type: 'limits' | 'quotas' | 'enforce' }
  | {
      /** A list of objects. */
      readonly type: 'rows'
      /** What one of them is called. */
      readonly noun: string
      readonly initial: object
      readonly fields: readonly FormField[]
      /** If an object has one of these members, the generated form shows the list instead. */
      readonly excludes?: readonly string[]
    }
)
