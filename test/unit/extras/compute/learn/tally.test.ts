import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { expect } from 'chai'
import { Slices } from '../../../../../node/extras/compute/learn/slices.ts'
import { checkPart, checkShare, encrypt, totalsOf } from '../../../../../node/extras/compute/tally/elgamal.ts'
import { idOf, signAs } from '../../../../../node/extras/compute/tally/signatures.ts'
import { Tallies } from '../../../../../node/extras/compute/tally/tallies.ts'
import { digestOf, Trustee } from '../../../../../node/extras/compute/tally/trustee.ts'
import { CELLS, keyOf } from '../../../../helpers/compute/learning.ts'
import { inFull } from '../../../../helpers/in-full.ts'
import { MemorySublevel } from '../../../../helpers/storage/memory-sublevel.ts'
import { steadyClock } from '../../../../../node/base/host/wall-clock.ts'

const slices = new Slices()
const failure = (promise) =>
  promise.then(
    () => 'accepted',
    ({ message }) => message,
  )

describe('a trustee of a tally', () => {
  const draft = {
    mesh: 'm',
    name: 't',
    nonce: new Uint8Array(16),
    counters: ['a', 'b', 'c'],
    trustees: ['alpha', 'beta'],
    expiresMs: 9,
  }
  const id = idOf(draft)
  let keys, cells, inits, trustees, shares, generation
  const ask = (to, from, { type, ...request }) =>
    trustees[to][type](request, peerIdFromPrivateKey(keys[from]), new AbortController().signal)
  const sum = () => trustees[0].all.get(id).sum
  const decrypt = (to) => ask(to, 0, { type: 'decrypt', id, sum: digestOf(sum()) })

  async function signed(n, { a, b, proof }) {
    return { a, b, proof, signer: keys[n].publicKey.raw, signature: await signAs('contribution', keys[n], [id, a, b]) }
  }
  const sealed = (n, values) =>
    encrypt(
      values,
      shares.map(({ key }) => key),
      { id, signer: keys[n].publicKey.raw },
      slices,
    )
  async function contribute(n, values) {
    const contribution = await signed(n, await sealed(n, values))
    const receipt = await ask(0, n, { type: 'add', id, contribution, receipt: null })
    await ask(1, n, { type: 'add', id, contribution, receipt })
  }

  beforeEach(async () => {
    generation = ''
    keys = await Promise.all([0, 1, 2, 3].map(keyOf))
    cells = [...CELLS]
    const cellOf = (peer) => cells[keys.findIndex((key) => key.publicKey.equals(peer.publicKey))]
    const shared = { mesh: 'm', now: () => 0, generation: () => generation, cellOf }
    inits = [0, 1].map((n) => ({ ...shared, store: new MemorySublevel(), privateKey: keys[n], cell: CELLS[n] }))
    trustees = inits.map((init) => new Trustee(init))
    shares = await Promise.all([0, 1].map((n) => ask(n, 0, { type: 'share', draft })))
    for (const n of [0, 1]) await ask(n, 0, { type: 'seal', tally: { draft, shares } })
  })

  inFull.it('decrypts one sum of at least three contributions, checkably', async () => {
    await contribute(0, [0, 70_000, 1])
    await contribute(1, [0, 2 ** 24 - 70_001, 2 ** 24 - 1])
    expect(await failure(decrypt(1))).to.include('fewer than 3')
    await contribute(2, [0, 0, 0])
    expect(await failure(ask(1, 0, { type: 'decrypt', id, sum: new Uint8Array(32) }))).to.include(
      'a different set of contributions',
    )
    expect(await failure(ask(1, 2, { type: 'decrypt', id, sum: digestOf(sum()) }))).to.include(
      'only the node that opened',
    )
    const parts = [await decrypt(0), await decrypt(1)]
    await checkPart(parts[1], sum(), { id, ...shares[1] }, slices)
    const wrong = { ...parts[1], parts: parts[0].parts }
    expect(await failure(checkPart(wrong, sum(), { id, ...shares[1] }, slices))).to.include('not valid')
    expect(await totalsOf(sum(), parts, slices)).to.eql([0, 2 ** 24 - 1, null])
    expect(await failure(contribute(3, [1, 1, 1]))).to.include('closed')
  })

  it('gets no contribution from a node that has contributed to another draft of the name', async () => {
    const operators = CELLS.map((cell, n) => ({ cell, members: [keys[n].publicKey.raw] }))
    const store = new MemorySublevel()
    const own = new Tallies({
      store: () => store,
      privateKey: keys[0],
      clock: steadyClock(() => 0),
      chain: { state: { operators } },
      membership: { meshId: 'm', self: { cell: 'alpha', role: 'full' }, member: () => undefined },
      network: { libp2p: { peerId: peerIdFromPrivateKey(keys[0]), getPeers: () => [] } },
    })
    const request = { tally: 't', values: { a: 1 }, trustees: [] }
    const add = () => failure(own.add(request, new AbortController().signal))
    own.trustee.all.set(id, trustees[0].all.get(id))
    expect(await add()).to.equal('accepted')

    const second = { ...draft, nonce: new Uint8Array(16).fill(1) }
    trustees = inits.map((init) => new Trustee(init))
    shares = await Promise.all([0, 1].map((n) => ask(n, 0, { type: 'share', draft: second })))
    await ask(0, 0, { type: 'seal', tally: { draft: second, shares } })
    own.trustee.all.clear()
    own.trustee.all.set(idOf(second), trustees[0].all.get(idOf(second)))
    expect(await add()).to.include('has contributed to another tally called alpha/t')
  })

  it('refuses a copied key or ciphertext, a second contribution, and one without a receipt', async () => {
    expect(await failure(checkShare(shares[0], { id, signer: shares[1].signer }, slices))).to.include('not valid')
    const first = await sealed(2, [1, 2, 3])
    const add = async (to, n) =>
      failure(ask(to, n, { type: 'add', id, contribution: await signed(n, first), receipt: null }))
    expect(await add(0, 3)).to.include('proof of a contribution is not valid')
    expect(await add(1, 2)).to.include('signature of a receipt')
    expect(await add(0, 2)).to.equal('accepted')
    expect(await failure(contribute(2, [1, 2, 3]))).to.include('already contributed')
  })

  for (const [whose, cell] of Object.entries({ 'the opener': 'alpha', 'the same operator': 'beta', nobody: undefined }))
    inFull.it(`waits for a second other operator if the third contributor belongs to ${whose}`, async () => {
      cells[3] = cell
      for (const n of [0, 1, 3]) await contribute(n, [n, 0, 0])
      for (const refusal of [decrypt(1), ask(1, 0, { type: 'holdings', id })].map(failure))
        expect(await refusal).to.include('fewer than 2 operators other than alpha')
      await contribute(2, [0, 0, 0])
      cells[2] = undefined
      expect(await failure(decrypt(1))).to.equal('accepted')
    })

  it('refuses a second draft of a name, also after a restart, until the first has expired', async () => {
    const second = { type: 'share', draft: { ...draft, nonce: new Uint8Array(16).fill(1), expiresMs: 20 } }
    trustees[1] = new Trustee(inits[1])
    await trustees[1].load()
    expect(await failure(ask(1, 0, second))).to.include('already holds a tally called alpha/t')
    inits[1].now = () => 10
    expect(await failure(ask(1, 0, second))).to.equal('accepted')
  })

  it('replaces a draft that was never sealed, and cannot seal it afterwards', async () => {
    const [first, second] = [1, 2].map((n) => ({ ...draft, name: 'u', nonce: new Uint8Array(16).fill(n) }))
    const given = await Promise.all([0, 1].map((n) => ask(n, 0, { type: 'share', draft: first })))
    await ask(1, 0, { type: 'share', draft: second })
    const tally = { draft: first, shares: given }
    expect(await failure(ask(1, 0, { type: 'seal', tally }))).to.include('does not know the tally')
  })

  it('gives up a tally after a restore', async () => {
    generation = 'next'
    expect(await failure(decrypt(1))).to.include('restored or recovered')
  })
})
