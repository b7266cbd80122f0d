import { ALL_VALID } from '../validator.ts'
import type { ConfigSource, SourceParts } from './config-source.ts'
import type { DefinitionsDirectory } from './definitions-dir.ts'

type DirectorySourceParts = SourceParts & {
  readonly settings: {
    readonly group: string
    readonly variableFiles: readonly string[]
    readonly variableNames: readonly string[]
    readonly denied: { readonly allowedFolders?: readonly string[] | null | undefined }
  }
}

/** Follows a file or a folder of definitions. It needs no last good config, because the files are local. */
export function createDirectorySource(
  path: string,
  { settings, logger, pipeline }: DirectorySourceParts,
): ConfigSource {
  let directory: DefinitionsDirectory | null = null
  return {
    status: null,
    async open() {
      const { DefinitionsDirectory: Directory } = await import('./definitions-dir.ts')
      directory = new Directory(
        path,
        logger,
        (config) => {
          const stepped = pipeline.replica.snapshot(config)
          // The hash was just computed from the same texts.
          if (stepped.ok) pipeline.receive(stepped.delta, ALL_VALID)
        },
        {
          group: settings.group,
          variables: {
            files: settings.variableFiles,
            names: settings.variableNames,
            environment: process.env,
            allowFiles: settings.denied.allowedFolders?.join(),
          },
        },
      )
      await directory.start()
    },
    stop: async () => directory?.stop(),
  }
}
