import type { Entry } from '../../../../node/records/journal/entries.ts'
import { mulberry32 } from '../../../../node/sensing/inputs/ingest/random.ts'

const Q30_ONE = 2 ** 30

/** Entries of all kinds, ten seconds apart on the whole, some of them at one time. */
export function entriesFrom(seed: number, count: number, start = 1_000_000): Entry[] {
  const random = mulberry32(seed)
  let t = start
  return Array.from({ length: count }, (_, at): Entry => {
    t += Math.floor(random() * 3) * 10_000
    const kind = random()
    if (kind < 0.1) return { v: 1, t, kind: 'event', type: 'node', data: { at } }
    if (kind < 0.15) return { v: 1, t, kind: 'call', path: '/api/v1/pins', subject: String(at), outcome: 'ok' }
    const own: [number, number] = [Math.floor(random() * Q30_ONE * 0.7), Math.floor(random() * Q30_ONE * 0.7)]
    const mesh: [number, number] = [Q30_ONE, 0]
    return {
      v: 1,
      t,
      kind: 'phase',
      own: kind < 0.2 ? null : own,
      emissary: null,
      master: null,
      nEff: 1,
      collapsed: kind > 0.5,
      height: at,
      mesh,
      meshCollapsed: true,
      reporting: 3,
    }
  })
}
