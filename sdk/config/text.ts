/** A text, or the file that contains it. The path is relative to the file that `-f` names. */
export type TextOrFile = string | { readonly file: string }
