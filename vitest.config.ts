import { defineConfig } from 'vitest/config'

/** Suites with many processes, hosts, browsers or servers; see CONTRIBUTING.md. */
const long = [
  'test/e2e/**/*.test.ts',
  'test/hosts/**/*.test.ts',
  'test/clusters/*.test.ts',
  'test/chaos/**/*.long.test.ts',
  'test/mesh/attacks/{clients,memory}.test.ts',
  'test/io/**/{s3,s3-faults,real-stores,runtimes,memory,growing,slow-files,slow-mount}.test.ts',
]
/** Of these, what shows quickly that all parts work together. */
const smoke = ['test/e2e/{policies,piped-plans}.test.ts']
/** Linux shares the CPUs equally among login sessions, so several busy ones would starve a suite beside them. */
const alone = ['test/hosts/{ssh,readme}.test.ts', 'test/clusters/*.test.ts']

export default defineConfig({
  test: {
    // For two cores: suites that start processes must not starve each other.
    maxWorkers: 2,
    testTimeout: 60_000,
    hookTimeout: 60_000,
    projects: [
      { extends: true, test: { name: 'quick', include: ['test/**/*.test.ts'], exclude: long } },
      { extends: true, test: { name: 'smoke', include: smoke } },
      { extends: true, test: { name: 'long', include: long, exclude: [...smoke, ...alone] } },
      { extends: true, test: { name: 'alone', include: alone, maxWorkers: 1, sequence: { groupOrder: 1 } } },
      {
        extends: true,
        // Without the C module, files are reached by Node's own functions.
        test: {
          name: 'without addons',
          include: ['test/io/**/{containment,engine,file-faults}.test.ts'],
          execArgv: ['--no-addons'],
        },
      },
    ],
  },
})
