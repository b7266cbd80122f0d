import { stringify } from 'yaml'
import { userPart, type Comparable } from './comparable.ts'
import { escapePlaceholders } from '../text/placeholders.ts'

/** Prints a definition as users write it: YAML without revisions, which can be applied unchanged. */
export function definitionYaml(definition: Comparable): string {
  return stringify(escapePlaceholders(userPart(definition)), { lineWidth: 100 })
}
