import type { Cases } from '../scene.ts'

/** A busy machine may make a node unhealthy for a moment. */
const EITHER = [0, 5]

export const CASES: Cases = {
  status: { says: /\bone\b/, has: 'chain', codes: EITHER },
  id: { says: /12D3Koo/, has: 'peerId' },
  version: { says: /\d+\.\d+\.\d+/, has: 'version' },
  doctor: { args: ['--all'], says: /^ok /m, has: 'findings', codes: EITHER },
}
