import type { Terminal, OptionSpecs } from '#shared/registry/command.ts'
import type { Comparable } from '#shared/definitions/comparable.ts'
import { EXIT, type ExitCode } from '#shared/registry/exit-codes.ts'

/** Prints one JSON value on stdout, indented, with a final newline. */
export function printJson(terminal: Pick<Terminal, 'out'>, value: unknown): void {
  terminal.out(`${JSON.stringify(value, null, 2)}\n`)
}

/** Prints the result of a successful command: `value` with `-o json`, otherwise `text`. */
export function printResult(
  args: { readonly output: string },
  terminal: Pick<Terminal, 'out'>,
  value: unknown,
  text: string,
): ExitCode {
  if (args.output === 'json') printJson(terminal, value)
  else terminal.out(text)
  return EXIT.ok
}

/** Prints definitions on stdout as YAML that can be applied unchanged. */
export async function printYaml(
  terminal: Pick<Terminal, 'out'>,
  definitions: readonly Comparable[],
): Promise<void> {
  // Loaded only on demand, because the YAML library has 72 files.
  const { definitionYaml } = await import('#shared/definitions/definition-yaml.ts')
  terminal.out(definitions.map((definition) => definitionYaml(definition)).join('---\n'))
}

/** Counts words in order of first appearance: `3 created, 1 unchanged`. */
export function countWords(words: readonly string[]): string {
  const counts = new Map<string, number>()
  for (const word of words) counts.set(word, (counts.get(word) ?? 0) + 1)
  return [...counts].map(([word, count]) => `${count} ${word}`).join(', ')
}

export { counted } from '#shared/text/phrases.ts'

/** Text for people, or JSON for programs. */
export const OUTPUT_OPTION = {
  output: {
    type: 'string',
    alias: 'o',
    choices: ['text', 'json'],
    default: 'text',
    describe:
      'text is human-readable; json prints machine-readable output on stdout and nothing else',
  },
} as const satisfies OptionSpecs

/** Prepares text for one cell or line. Control characters become `?`, except for our own colours. */
export function printable(text: string): string {
  // Only the colour sequences of this program may pass.
  // oxlint-disable-next-line no-control-regex -- escape sequences begin with a control character
  return text.replace(/\u001b\[\d{1,2}m|([\u0000-\u001f\u007f-\u009f])/g, (found, control) =>
    control === undefined ? found : '?',
  )
}
