// Ten rounds of the faults that `test:full` causes once.
process.env['TEST_ROUNDS'] ??= '100'
await import('../faults/agents.test.ts')
