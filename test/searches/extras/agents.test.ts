import { rounds } from '../../helpers/seeds.ts'

// This file repeats the faults that `test:full` causes once, so that the killed nodes also return.
process.env['TEST_ROUNDS'] = String(rounds(3))
await import('../../faults/extras/agents.test.ts')
