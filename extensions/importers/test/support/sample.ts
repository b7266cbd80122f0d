import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { parse } from 'yaml'
import { z } from 'zod'
import { caseSchema, suiteSchema } from '#extensions/testing/suite.ts'

const requestSchema = caseSchema.extend({
  send: caseSchema.shape.send.extend({ from: z.string().optional() }),
  response: caseSchema.shape.response
    .unwrap()
    .extend({ originalStatus: z.int().optional() })
    .optional(),
})

/** A `NAME.requests.yaml`: a suite for `raftway test`, and what the import of the file next to it needs and reports. */
const requestFileSchema = suiteSchema.extend({
  documents: z.record(z.url(), z.string()).default({}),
  env: z.record(z.string(), z.string()).default({}),
  losses: z.array(z.string()).default([]),
  requests: z.array(requestSchema),
})

export type RequestFile = z.input<typeof requestFileSchema>
export type SampleRequest = RequestFile['requests'][number]
export type SampleHeaders = NonNullable<SampleRequest['send']['headers']>

export type Sample = {
  readonly source: string
  readonly name: string
  /** The original configuration: a file or a folder. */
  readonly path: string
  readonly requestFile: string
}

const SUFFIX = '.requests.yaml'

/** Finds the samples in `folder/SOURCE/`. Throws if a request file has no original next to it. */
export function findSamples(folder: string): readonly Sample[] {
  if (!existsSync(folder)) return []
  const sources = readdirSync(folder, { withFileTypes: true }).filter((entry) =>
    entry.isDirectory(),
  )
  return sources.flatMap(({ name: source }) => {
    const own = join(folder, source)
    const names = readdirSync(own).toSorted()
    return names
      .filter((name) => name.endsWith(SUFFIX))
      .map((file) => {
        const name = basename(file, SUFFIX)
        const original = names.find(
          (other) => !other.endsWith(SUFFIX) && (other === name || nameOf(other) === name),
        )
        if (original === undefined) throw new Error(`${join(own, file)}: no ${name}.* beside it`)
        return { source, name, path: join(own, original), requestFile: join(own, file) }
      })
  })
}

/** Reads a request file. Throws with the paths of all format errors. */
export function readRequestFile(path: string): z.output<typeof requestFileSchema> {
  const read = requestFileSchema.safeParse(parse(readFileSync(path, 'utf8')))
  if (read.success) return read.data
  throw new Error(`${path}: ${z.prettifyError(read.error)}`)
}

function nameOf(file: string): string {
  return file.replace(/\.[^.]*$/, '')
}
