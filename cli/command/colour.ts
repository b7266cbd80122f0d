import picocolors from 'picocolors'

/** The styles used in output. Without colour, each returns its input. */
export type Colours = {
  readonly bold: (text: string) => string
  readonly dim: (text: string) => string
  readonly red: (text: string) => string
  readonly green: (text: string) => string
  readonly yellow: (text: string) => string
  readonly cyan: (text: string) => string
}

/** Returns the styles for a stream with or without colour. */
export function colours(terminal: { readonly hasColour: boolean }): Colours {
  return picocolors.createColors(terminal.hasColour)
}
