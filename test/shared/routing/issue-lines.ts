// Compiles definitions, and returns their issues as lines.
import type { RouteSpec } from '#shared/definitions/api.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import { compileTable } from '#shared/routing/table.ts'
import { api } from './samples.ts'

/** The issues of invalid definitions, one per line. */
export function issuesOf(...definitions: readonly Definition[]): string[] {
  const result = compileTable(definitions)
  return result.ok ? [] : result.issues.map(lineOf)
}

export function lineOf(issue: {
  kind: string
  name: string
  path: string
  message: string
}): string {
  return `${issue.kind}/${issue.name} ${issue.path}: ${issue.message}`
}

export function routeIssues(...routes: RouteSpec[]): string[] {
  return issuesOf(api('a', { routes })).map((line) => line.replace('Api/a spec.routes.', ''))
}
