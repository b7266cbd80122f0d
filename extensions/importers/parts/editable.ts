import { pluginsSchema } from '#shared/registry/schema.ts'

/** Whether definitions may change a header. Some headers are set only by the gateway. */
export function isEditable(name: string): boolean {
  return pluginsSchema().shape.headers.safeParse({ request: { remove: [name] } }).success
}
