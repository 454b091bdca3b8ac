import { generateKeyPairFromSeed } from '@libp2p/crypto/keys'
import { cidOf, planCodec, settingsSchema } from '../../../node/extras/compute/learn/formats.ts'

export const CELLS = ['alpha', 'beta', 'gamma']
export const keyOf = (n: number) => generateKeyPairFromSeed('Ed25519', new Uint8Array(32).fill(n + 1))

export function planOf(settings = {}) {
  const usual = { name: 'shapes', label: 'kind', classes: CELLS, columns: ['x', 'y'], rows: 40, rounds: 3, epsilon: 3 }
  const plan = {
    v: 1,
    mesh: 'mesh',
    nonce: new Uint8Array(16),
    proposer: 'alpha',
    participants: CELLS,
    expiresMs: 1000,
    settings: settingsSchema.parse({ ...usual, ...settings }),
  }
  return { plan, id: cidOf(planCodec.encode(plan)) }
}

/** Rows of one class, around one corner of a triangle. */
export function rowsOf(kind: string, count = 40): string {
  const angle = (2 * Math.PI * CELLS.indexOf(kind)) / 3
  const row = (_, n) => `${Math.cos(angle) + Math.sin(n) / 5},${Math.sin(angle) + Math.cos(3 * n) / 5},${kind}\n`
  return Array.from({ length: count }, row).join('')
}
