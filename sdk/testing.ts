// Runs plugins in the real pipeline, with any test runner. Start with `testPlugin`.

// Gateways
export { registerPlugins, stopAll, testGateway, testPlugin } from './testing/start.ts'
export {
  START_MS,
  type PluginOptions,
  type TestGateway,
  type TestSettings,
} from './testing/types.ts'

// Targets and messages
export {
  startTarget,
  type ReceivedRequest,
  type TargetResponse,
  type TestTarget,
} from './testing/target.ts'
export { formatRequest, type RawResponse } from './testing/messages.ts'

// Definitions
export type { Definition } from './testing/types.ts'
export {
  api,
  consumer,
  plan,
  secret,
  targets,
  withKey,
  withPassword,
} from './testing/definitions.ts'

// Authenticators in `raftway test`
export type { TestCaller, TestCredentials, TestRequest } from './callers/test-credentials.ts'
