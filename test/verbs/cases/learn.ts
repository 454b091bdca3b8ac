import type { Cases, Scene } from '../scene.ts'

const adding = async (s: Scene) => [s.name(), await s.file(`x,kind\n1,${s.name()}\n`), '--budget', '8']

async function added(s: Scene): Promise<string> {
  const args = await adding(s)
  await s.did('data', 'add', ...args)
  return args[0]
}

// The scene has one operator. test/integration/extras/compute/learn.test.ts runs the verbs that need three.
export const CASES: Cases = {
  'data add': { args: adding, says: /budget of ε = 8/, has: 'budget' },
  'data ls': { args: async (s) => (await added(s), []), says: /NAME +ROWS/, has: 'dataSets' },
  'data rm': { args: async (s) => [await added(s)], says: /removed/, has: 'removed' },
  'data confirm': { args: async (s) => [await added(s), '--spent', '1.5'], says: /1.5 is spent/, has: 'spent' },
  'learn propose': {
    args: async (s) => [await s.file('name: a'), '--with', 'b,c'],
    says: /no operator b/,
    has: false,
    codes: [3],
  },
  'learn join': { args: ['none', '--data', 'none'], says: /knows no plan/, has: false, codes: [3] },
  'learn leave': { args: ['none'], says: /knows no plan/, has: false, codes: [3] },
  'learn status': { says: /knows no plans/, has: 'plans' },
  'model predict': { args: async (s) => ['none', await s.file('x\n1\n')], says: /E_NO_MODEL/, has: false, codes: [4] },
  'tally open': { args: ['a', '--counters', 'a', '--trustees', 'b'], says: /no operator b/, has: false, codes: [3] },
  'tally add': { args: ['none', 'a=1'], says: /has no tally/, has: false, codes: [3] },
  'tally close': { args: ['none'], says: /opened no tally/, has: false, codes: [3] },
  'tally ls': { says: /trustee of no tally/, has: 'tallies' },
}
