/** The tests of the core. They run without any plugin or extension. */
export const CORE_TESTS = ['shared', 'control-plane', 'gateway', 'nodes', 'simulation'].map(
  (folder) => `test/${folder}/`,
)
