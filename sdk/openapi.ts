// @internal For built-in plugins. It may change in any release.
// Reads OpenAPI documents, and finds the operation of a request.

export {
  basePath,
  deref,
  METHODS,
  readOpenApi,
  type OpenApi,
  type Operation,
} from './openapi/document.ts'
export { findOperation, listAllowedMethods, type FoundOperation } from './openapi/find-operation.ts'
export { compilePath, matchPath, type PathTemplate } from './openapi/path-template.ts'
