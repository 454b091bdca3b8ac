import { expect } from 'chai'
import { cellOfDevice, noteCells, pruneCells } from '../../../../../node/extras/files/folders/home/device-cells.ts'

describe('the stored cells of devices', () => {
  it('go when no folder lists their devices any more', async () => {
    const met = new Set(['tablet', 'phone', 'laptop', 'invited'])
    const nothing = () => undefined
    const membership = {
      self: { peerId: 'self' },
      member: (peerId: string) => (met.has(peerId) ? { cell: 'beta' } : undefined),
      recall: nothing,
      verifier: { findCell: nothing },
      former: { cellOf: nothing },
    }
    const rows = new Map<string, Uint8Array>()
    const store = {
      getSync: (key: string) => rows.get(key),
      put: async (key: string, value: Uint8Array) => void rows.set(key, value),
      del: async (key: Uint8Array) => void rows.delete(`${Buffer.from(key)}`),
      keys: ({ gt, lt }) => [...rows.keys()].filter((key) => key > gt && key < lt).map((key) => Buffer.from(key)),
    }
    const node = { membership, store: () => store } as never
    const all = [...met]
    await noteCells(node, 'home', all)
    await noteCells(node, 'device', ['phone'])
    for (const gone of ['tablet', 'phone', 'laptop']) met.delete(gone)
    await pruneCells(node, 'home', ['tablet'])
    expect(all.map((one) => cellOfDevice(node, one))).to.deep.equal(['beta', 'beta', undefined, 'beta'])
    await pruneCells(node, 'device', [])
    expect(cellOfDevice(node, 'phone')).to.equal(undefined)
  })
})
