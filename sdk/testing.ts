// `raftway/testing`: runs plugins in the real pipeline, with any test runner. docs/guides/testing-plugins.md is its guide.
// Loading this entry must not use the catalog, because a test adds its plugins afterwards.

export {
  api,
  consumer,
  plan,
  secret,
  targets,
  withKey,
  withPassword,
} from './testing/definitions.ts'
export { formatRequest, type RawResponse } from './testing/messages.ts'
export { registerPlugins, stopAll, testGateway, testPlugin } from './testing/start.ts'
export {
  startTarget,
  type ReceivedRequest,
  type TargetResponse,
  type TestTarget,
} from './testing/target.ts'
export {
  START_MS,
  type Definition,
  type PluginOptions,
  type TestGateway,
  type TestSettings,
} from './testing/types.ts'
