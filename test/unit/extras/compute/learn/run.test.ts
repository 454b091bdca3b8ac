import * as dagCbor from '@ipld/dag-cbor'
import { expect } from 'chai'
import { readPost, writePost } from '../../../../../node/extras/compute/learn/posts.ts'
import { Run } from '../../../../../node/extras/compute/learn/run.ts'
import { documentOf } from '../../../../../node/extras/compute/learn/terms.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { CELLS, keyOf, planOf } from '../../../../helpers/compute/learning.ts'
import { inFull } from '../../../../helpers/in-full.ts'
import { Fuse, MemorySublevel } from '../../../../helpers/storage/memory-sublevel.ts'
import { eventually } from '../../../../helpers/processes.ts'

const { plan, id } = planOf()
const hex = (bytes) => Buffer.from(bytes).toString('hex')

/** Three runs whose disks are in memory. The vector of a participant differs each time it is computed. */
class Party {
  readonly disks = CELLS.map(() => new Map())
  readonly runs = []
  /** Everything that each participant has ever shown, by round. */
  readonly shown = new Map()
  readonly charged = new Set()
  readonly unpaid = []
  readonly refunded = []
  readonly results = []
  time = 0
  computed = 0
  refund = (agree) => agree()
  alter = (bytes, _from) => bytes
  vector = () => new Float64Array(9).fill(++this.computed)
  #replaced = Promise.withResolvers()

  async start(n, fuse = new Fuse()) {
    const stored = this.disks[n].get(`run/${id}`)
    const fresh = {
      data: 'mine',
      digest: '',
      name: 'shapes',
      job: null,
      generation: '',
      isCharged: false,
      roster: null,
    }
    const secret = new Uint8Array(32).fill(8 * n + 8)
    const record = stored
      ? dagCbor.decode(stored)
      : { ...fresh, secret, round: 0, model: id, ending: null, result: null }
    const died = Promise.withResolvers()
    // Every effect counts as a step, and after the fatal one nothing has an effect.
    const step = (effect) => {
      let result
      try {
        fuse.step(() => (result = effect()))
        return result
      } catch (error) {
        died.resolve()
        throw error
      }
    }
    const disk = new MemorySublevel(this.disks[n])
    const store = {
      get: async (key) => (fuse.check(), disk.get(key)),
      batch: async (writes) => step(() => disk.batch(writes)),
    }
    this.runs[n] = new Run(id, plan, record, {
      store,
      privateKey: await keyOf(n),
      cell: CELLS[n],
      now: () => this.time,
      charge: async () => step(() => void this.charged.add(n)),
      refund: async () => this.refund(() => step(() => this.refunded.push(n) > 0)),
      checkGeneration: async () => {},
      fetch: async (from, signal) => step(() => this.#fetch(from, signal)),
      vector: async () => step(() => this.vector(n)),
      publish: async (_, weights) => step(() => ((this.results[n] = [...weights]), 'cid')),
      onRound: () => {},
    })
    this.#replaced.resolve()
    this.#replaced = Promise.withResolvers()
    await Promise.race([this.runs[n].start(), died.promise])
    this.#note(n)
    await this.runs[n].stop()
  }

  /** A peer can fetch a post from the moment it is on the disk. */
  #note(n) {
    for (const [key, value] of this.disks[n]) {
      if (!key.startsWith('post/')) continue
      this.shown.set(`${n} ${key}`, (this.shown.get(`${n} ${key}`) ?? new Set()).add(hex(value)))
      if (!this.charged.has(n)) this.unpaid.push(key)
    }
  }

  async #fetch({ cell, round }, signal) {
    const n = CELLS.indexOf(cell)
    while (!signal.aborted && this.time === 0) {
      const waited = new AbortController()
      const post = this.runs[n]?.post(round, AbortSignal.any([signal, waited.signal]))
      const never = new Promise(() => {})
      const survived = post?.catch((error) => (error instanceof CodedError ? Promise.reject(error) : never)) ?? never
      const bytes = await Promise.race([survived, this.#replaced.promise])
      waited.abort()
      this.#note(n)
      if (bytes) return { signer: (await keyOf(n)).publicKey.raw, bytes: this.alter(bytes, { cell, round }) }
    }
    return undefined
  }

  all() {
    return Promise.all(CELLS.map((_, n) => this.start(n)))
  }
}

describe('a participant in a plan', () => {
  inFull.it('shows one vector for each round and pays first, at whichever step it is killed', async () => {
    const counted = new Fuse()
    const whole = new Party()
    await Promise.all([whole.start(0, counted), whole.start(1), whole.start(2)])
    expect(counted.steps).to.be.above(20)
    for (let step = 0; step < counted.steps; step++)
      for (const tookEffect of [false, true]) {
        const party = new Party()
        const victim = party.start(0, new Fuse(step, tookEffect)).then(() => party.start(0))
        await Promise.all([victim, party.start(1), party.start(2)])
        const where = `killed ${tookEffect ? 'after' : 'before'} step ${step}`
        expect(
          [...party.shown.values()].map(({ size }) => size),
          where,
        ).to.eql(Array(15).fill(1))
        expect(party.unpaid, where).to.eql([])
        expect(party.results, where).to.eql(Array(3).fill(party.results[1]))
        expect(
          party.runs.map(({ record }) => record.ending.isComplete),
          where,
        ).to.eql([true, true, true])
      }
  })

  inFull.it('shows the same bytes again after its disk was put back', async () => {
    const parties = [new Party(), new Party()]
    for (const party of parties) party.vector = (n) => new Float64Array(9).fill(n)
    await Promise.all(parties.map((party) => party.all()))
    expect(parties[0].shown).to.eql(parties[1].shown)
  })

  inFull.it('keeps neither its key nor a vector when the plan is over', async () => {
    const party = new Party()
    await party.all()
    expect([...party.disks[0].keys()]).to.have.members([`run/${id}`, `post/${id}/4`])
    expect(party.runs[0].record.secret).to.equal(null)
  })

  inFull.it('ends with the last model when a message is forged', async () => {
    const party = new Party()
    party.alter = (bytes, { cell, round }) =>
      cell === 'gamma' && round === 3 ? dagCbor.encode({ ...dagCbor.decode(bytes), body: new Uint8Array(72) }) : bytes
    await party.all()
    const { ending, round, result } = party.runs[0].record
    expect([ending.isComplete, round, result]).to.eql([false, 2, 'cid'])
  })

  it('ends at the deadline instead of going on without an absent member', async () => {
    const party = new Party()
    party.time = 10_000_000
    await party.start(0)
    expect(party.runs[0].record.ending.reason).to.equal('beta did not join before the deadline')
    expect(party.computed).to.equal(0)
    expect(party.refunded).to.eql([0])
  })

  it('keeps a refund that its cell cannot agree on yet, also across a restart', async () => {
    const party = new Party()
    const { refund } = party
    party.time = 10_000_000
    party.refund = () => {
      throw new Error('upgrade b')
    }
    const first = party.start(0)
    await eventually('the refund has failed', async () => party.runs[0]?.problem === 'upgrade b')
    expect(documentOf(id, plan, party.runs[0]).reason).to.contain('the refund is waiting: upgrade b')
    await party.runs[0].stop()
    await first
    party.refund = refund
    await party.start(0)
    expect([party.refunded, party.runs[0].record.refund.state]).to.eql([[0], 'done'])
  })

  for (const isFetched of [false, true])
    it(`${isFetched ? 'pays' : 'is refunded'} if its first vector was stored and ${isFetched ? '' : 'never '}fetched`, async () => {
      const party = new Party()
      party.vector = (n) => {
        if (n > 0) throw new Error('the file is missing')
        return new Float64Array(9)
      }
      const all = party.all()
      await eventually('the vector is stored', async () => party.disks[0].has(`post/${id}/1`))
      if (isFetched) await party.runs[0].post(1, new AbortController().signal)
      await Promise.all(party.runs.map((run) => run.stop()))
      await all
      party.time = 10_000_000
      const restarted = party.start(0)
      await eventually('it has restarted', async () => party.runs[0].awaited.size > 0)
      await party.runs[0].leave()
      await restarted
      expect(party.refunded).to.eql(isFetched ? [] : [0])
    })

  it('refuses a wrong length, round, signer or model', async () => {
    const [key, other] = [await keyOf(0), await keyOf(1)]
    const expected = { plan: id, round: 2, model: id, cell: 'alpha', signer: key.publicKey.raw, length: 8 }
    const post = await writePost(key, expected, new Uint8Array(8))
    expect(readPost(post, expected).body).to.have.length(8)
    expect(() => readPost(post, { ...expected, length: 16 })).to.throw('wrong length')
    expect(() => readPost(post, { ...expected, round: 3 })).to.throw('not signed for this round')
    expect(() => readPost(post, { ...expected, signer: other.publicKey.raw })).to.throw('not signed')
    expect(() => readPost(post, { ...expected, model: planOf({ rounds: 4 }).id })).to.throw('another model')
    expect(() => readPost(post.subarray(1), expected)).to.throw('malformed')
  })
})
