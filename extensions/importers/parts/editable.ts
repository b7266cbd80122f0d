import { pluginsSchema } from '../../../shared/plugins/schema.ts'

/** Whether definitions may change a header. Some only the gateway sets. */
export function isEditable(name: string): boolean {
  return pluginsSchema.shape.headers.safeParse({ request: { remove: [name] } }).success
}
