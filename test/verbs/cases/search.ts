import type { Cases } from '../scene.ts'

async function pinned(s) {
  await s.stage.did(s.node, ['add', await s.file('The lighthouse keeper sleeps.'), '--pin'])
  return ['lighthouses', '--wait']
}

export const CASES: Cases = {
  search: { args: pinned, says: /lighthouse keeper/, has: 'hits' },
}
