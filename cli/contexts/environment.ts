import { existsSync, globSync } from 'node:fs'
import { basename, dirname, join, parse, resolve } from 'node:path'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { asUsageError, CommandFailure, UsageError } from '../command/failures.ts'
import { readVariables } from '#shared/documents/variables.ts'
import { allContexts, readControlUrls, type Context, type Contexts } from './context-file.ts'
import { checkPaths } from '../command/local-paths.ts'

const FOLDER = 'environments'

/** The arguments that select files of variables. */
export type EnvironmentArguments = {
  readonly environment?: string | undefined
  readonly variables?: readonly string[] | undefined
  readonly 'allow-files'?: string | undefined
}

/** Returns the files of `--environment` and `--variables`, the weakest first. Throws UsageError for an unknown environment. */
export function listVariableFiles(args: EnvironmentArguments): readonly string[] {
  const { environment, variables = [] } = args
  checkPaths(variables, args['allow-files'])
  if (environment === undefined) return variables
  const file = join(FOLDER, `${environment}.env`)
  checkPaths([file], args['allow-files'])
  if (environment === basename(environment) && existsSync(file)) return [file, ...variables]
  const names = globSync(`${FOLDER}/*.env`).map((each) => parse(each).name)
  const remedy =
    names.length > 0
      ? `choose one of ${names.toSorted().join(', ')}`
      : `run the command in the folder that contains ${FOLDER}/NAME.env`
  throw new UsageError(`there is no environment "${environment}": ${remedy}`)
}

/**
 * Throws CommandFailure unless every node of `target` belongs to the cluster of each environment in the arguments. A file only restricts
 * where a command goes: if it could select a URL, a pull request could redirect the token of a pipeline.
 */
export async function checkEnvironments(
  args: EnvironmentArguments,
  target: Context,
  saved: Contexts,
): Promise<void> {
  for (const file of listVariableFiles(args)) {
    const sources = { files: [file], names: [], environment: {}, allowFiles: args['allow-files'] }
    const listed = (await readVariables(sources).catch(asUsageError)).get('RAFTWAY_CONTROL')
    const { name } = parse(file)
    const control = listed ?? allContexts(saved).find((each) => each.name === name)?.control
    if (control === undefined) {
      if (basename(dirname(resolve(file))) !== FOLDER) continue
      const remedy = `run "raftway login URL --name ${name}", or add the line RAFTWAY_CONTROL=URL to ${file}`
      throw new UsageError(`the environment "${name}" has no cluster: ${remedy}`)
    }
    const source = listed === undefined ? `context "${name}"` : `RAFTWAY_CONTROL in ${file}`
    const own = readControlUrls(control, source)
    const other = readControlUrls(target.control).find((url) => !own.includes(url))
    if (other === undefined) continue
    const chosen = target.name === '' ? '--control or RAFTWAY_CONTROL' : `context "${target.name}"`
    const remedy = allContexts(saved).some((each) => each.name === name && each !== target)
      ? `Use -e ${name} without --control and --context`
      : `Run "raftway login ${control} --name ${name}", and use -e ${name}`
    throw new CommandFailure(
      EXIT.conflict,
      `the environment "${name}" is for ${control} (${source}), not for ${other} (${chosen}); nothing was sent.\n` +
        `${remedy}. If both are the same cluster, list all its URLs as RAFTWAY_CONTROL=URL,… in ${file}`,
    )
  }
}
