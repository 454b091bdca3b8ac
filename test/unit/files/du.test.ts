import { expect } from 'chai'
import { CID } from 'multiformats/cid'
import { identity } from 'multiformats/hashes/identity'
import { heldPins, keyOfHolder } from '../../../node/files/du/held.ts'
import { ownWork } from '../../../node/base/http/caller.ts'

/** Lists the holders of each pin on a node without a cell. */
async function holdersOf(described: object[]): Promise<string[][]> {
  const pins = described.map((pin, at) => {
    const cid = String(CID.createV1(0x55, identity.digest(Buffer.from(String(at)))))
    return { cid, name: '', metadata: {}, ...pin }
  })
  const pageOf = ({ limit, after }) => {
    const start = pins.findIndex(({ cid }) => cid === after) + 1
    return pins.slice(start, start + limit)
  }
  const list = async (_filter, page) => ({ pins: pageOf(page), next: pageOf(page).at(page.limit - 1)?.cid ?? null })
  const node = { operations: { pins: { list } }, content: { local: { list: async (page) => pageOf(page) } } }
  const held = await Array.fromAsync(heldPins(node, ownWork(AbortSignal.any([]))))
  return held.map(({ holders }) => holders.map(keyOfHolder))
}

describe('what takes the room', () => {
  it('is each name of a pin once, or else its label, and each tenant once', async () => {
    const pins = [
      { name: 'label', fileName: 'a.txt', added: { 'a.txt': '', 'b.txt': '' } },
      { name: 'label' },
      { claims: ['beta/one', 'beta/two', 'gamma'].map((id) => ({ kind: 'host', id })) },
    ]
    expect(await holdersOf(pins)).to.deep.equal([
      ['name a.txt', 'name b.txt'],
      ['pin label'],
      ['tenant beta', 'tenant gamma'],
    ])
  })

  it('is found on every page of pins', async () => {
    const names = Array.from({ length: 2001 }, (_, at) => String(at))
    expect(await holdersOf(names.map((name) => ({ name })))).to.deep.equal(names.map((name) => [`pin ${name}`]))
  })
})
