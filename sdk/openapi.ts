// @internal For built-in plugins. It may change in any release.
// Reads OpenAPI documents, and finds the operation of a request.

export { basePath, readOpenApi, type OpenApi, type Operation } from './openapi/document.ts'
export { findOperation, listAllowedMethods, type FoundOperation } from './openapi/find-operation.ts'
export {
  canonicalPath,
  listTemplates,
  compilePath,
  matchPath,
  type PathTemplate,
} from './openapi/path-template.ts'
export { listMedia, listParameters, listPathOperations, METHODS } from './openapi/operation.ts'
export {
  deref,
  findBase,
  findInheritedDiscriminator,
  findSubtypes,
  indexInheritance,
  isReadOnly,
  listSchemaParts,
  schemaPointer,
  type SubtypeUnion,
} from './openapi/references.ts'
