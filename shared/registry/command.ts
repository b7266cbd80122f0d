import type { ExitCode } from './exit-codes.ts'

/**
 * One option of a command. `list` may be repeated. A `number` is whole, and a `share` is 0 to 1. Options with a value
 * can also come from RAFTWAY_<NAME>.
 */
export type OptionSpec = {
  readonly type: 'string' | 'number' | 'share' | 'boolean' | 'list'
  readonly describe: string
  readonly alias?: string
  readonly default?: string | number | boolean
  readonly choices?: readonly string[]
  readonly required?: true
  readonly completes?: Completes
  /** Its heading in the help, unless `sections` of the command lists it. */
  readonly section?: string | undefined
  /** A `string` with values separated by commas. The file of `--config` may have a list instead. */
  readonly isCommaSeparated?: true
  /** It has no variable, for example because an option of nodes has the same name and another meaning. */
  readonly isFlagOnly?: true
}

/**
 * What the shell offers for a value: the definitions of a kind, the names of contexts (`context`), or the result of a function.
 * Candidates that do not begin with `current` are dropped.
 */
export type Completes =
  | string
  | ((line: {
      readonly current: string
      /** The arguments before `current`. */
      readonly positionals: readonly string[]
      readonly namesOf: (kind: string) => Promise<readonly string[]>
    }) => Promise<readonly string[]>)

export type OptionSpecs = Readonly<Record<string, OptionSpec>>

type Raw<O extends OptionSpec> = O extends { choices: readonly (infer C)[] }
  ? C
  : {
      string: string
      number: number
      share: number
      boolean: boolean
      list: readonly string[]
    }[O['type']]

type OptionValue<O extends OptionSpec> = O extends
  | { required: true }
  | { default: string | number | boolean }
  ? Raw<O>
  : Raw<O> | undefined

/** The arguments for `run`, by the full names of the options. Undefined if an option is missing and has no default. */
export type ArgumentsOf<O extends OptionSpecs> = {
  readonly [Name in keyof O]: OptionValue<O[Name]>
}

/** A positional argument. In the usage, `<kind>` is required and `[name]` is optional. */
type PositionalSpec = {
  readonly describe: string
  /** It gets all remaining arguments, and is `[files..]` in the usage. */
  readonly isList?: true
  readonly required?: true
  readonly completes?: Completes
}

export type PositionalSpecs = Readonly<Record<string, PositionalSpec>>

type PositionalsOf<P extends PositionalSpecs> = {
  readonly [Name in keyof P]: P[Name] extends { isList: true }
    ? readonly string[]
    : P[Name] extends { required: true }
      ? string
      : string | undefined
}

/** A terminal that shows one changing page. */
export type Screen = {
  /** The current size, in characters. */
  readonly size: { readonly columns: number; readonly rows: number }
  /** Replaces the page. Lines beyond the last row are cut off. */
  show(text: string): void
  close(): void
}

/** The parts of the process that a command may use, so that tests can run commands in-process. */
export type Terminal = {
  /** Writes results, exactly as programs read them. */
  out(text: string): void
  /** Writes a message for humans, such as a warning or error. One line per call, without the newline. */
  log(message: string): void
  /** Shows what the command is waiting for. */
  readonly progress: {
    /** Shows the text that `describe` returns while `work` runs. With `soon`, a short wait is not shown. */
    during<T>(
      describe: () => string | Promise<string>,
      work: () => Promise<T>,
      when?: 'soon' | 'now',
    ): Promise<T>
    /** Like `during`, but only on a terminal, and only if nothing else is shown. */
    aside<T>(describe: () => string | Promise<string>, work: () => Promise<T>): Promise<T>
  }
  readonly stdin: AsyncIterable<Uint8Array | string>
  /** Asks for a line. Returns null if no person can type. */
  prompt(question: string): Promise<string | null>
  /** Asks for a line without showing what is typed. Returns null if no person can type; then read `stdin`. */
  promptSecret(question: string): Promise<string | null>
  readonly env: Readonly<Record<string, string | undefined>>
  readonly cwd: string
  /**
   * Takes over the screen. Null if results do not go to a terminal. `onKey` receives each key; Ctrl-C arrives as `\u0003`. Close it,
   * or the terminal stays as it is.
   */
  openScreen(onKey: (key: string) => void): Screen | null
  /** Whether results may be coloured. */
  readonly hasColour: boolean
  /**
   * From now on, the first SIGINT or SIGTERM aborts the returned signal instead of ending the process. The second one
   * ends it at once. For commands that run until they are stopped. The reason is the name of the signal.
   */
  captureStop(): AbortSignal
  /** From now on, SIGHUP calls `hear` instead of ending the process. */
  onHangUp(hear: () => void): void
}

/** Describes one command. `usage` begins with its path: `cluster add <peer>`. If it ends with `[-- command..]`, `args['--']` has the words after `--`. */
export type CommandSpec<O extends OptionSpecs, P extends PositionalSpecs> = {
  readonly usage: string
  readonly summary: string
  /** For a subcommand of a plugin or an extension: the description of its first word. */
  readonly group?: string
  /** For a command of a plugin or an extension: its heading in `raftway --help`. Default: Other. */
  readonly section?: string
  /** For a command with many options: their names, by heading in the help. */
  readonly sections?: Readonly<Record<string, readonly string[]>>
  /** The options that only `--help-all` shows. */
  readonly tuning?: readonly string[]
  /** Command lines, each with what it does. At least one. */
  readonly examples: readonly [Example, ...Example[]]
  readonly positionals: P
  readonly options: O
  run(
    args: ArgumentsOf<O> & PositionalsOf<P> & { readonly '--'?: readonly string[] },
    terminal: Terminal,
  ): Promise<ExitCode>
}

type Example = readonly [line: string, what: string]

/** A command whose argument types are known only at run time. */
export type Command = Omit<CommandSpec<OptionSpecs, PositionalSpecs>, 'run'> & {
  /** `cluster add` */
  readonly path: string
  /** `args` must come from the parser, for this command's own options and positionals. */
  run(args: Readonly<Record<string, unknown>>, terminal: Terminal): Promise<ExitCode>
}

/** Checks the type of `run` against the command's options. */
export function defineCommand<const O extends OptionSpecs, const P extends PositionalSpecs>(
  spec: CommandSpec<O, P>,
): Command {
  return {
    ...spec,
    path: spec.usage.split(/ [<[]/, 1).join(),
    // The parser has checked every argument against these specs.
    run: (args, terminal) => spec.run(args as ArgumentsOf<O> & PositionalsOf<P>, terminal),
  }
}
