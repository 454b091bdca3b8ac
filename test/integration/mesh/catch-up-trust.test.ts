import type { Libp2p } from '@libp2p/interface'
import { expect } from 'chai'
import { join } from 'node:path'
import { isBeyondTrust } from '../../../consensus/chain/age.ts'
import { certificateCodec, plain } from '../../../consensus/chain/index.ts'
import { cidText, type Checkpoint } from '../../../consensus/light/text.ts'
import { Epochs } from '../../../node/extras/app/page/browser/light/epochs.ts'
import { openDatabase } from '../../../node/base/storage/database.ts'
import { createLog } from '../../../node/base/telemetry/log.ts'
import { Skips, type Skip } from '../../../node/mesh/chain/catch-up/skips.ts'
import { ChainTrust } from '../../../node/mesh/chain/catch-up/trust.ts'
import { ChainCounters } from '../../../node/mesh/chain/counters.ts'
import { EpochReader, type EpochReaderInit } from '../../../node/mesh/chain/epochs/epoch-reader.ts'
import { LocalChain, type LocalChainInit } from '../../../node/mesh/chain/epochs/local-chain.ts'
import { Landmarks } from '../../../node/mesh/chain/epochs/landmarks.ts'
import { explainHindrance } from '../../../node/mesh/chain/hindrances.ts'
import { syncClient } from '../../../node/mesh/chain/sync/sync.ts'
import { createServing } from '../../../node/mesh/chain/wire.ts'
import { askPath } from '../../../protocols/sync/index.ts'
import { startParticipant } from '../../helpers/chain/participant.ts'
import { connect, startLibp2p, until } from '../../helpers/network/libp2p-pair.ts'
import { CREATED, keysOf, TestMesh, TestNode } from '../../unit/consensus/chain/mesh.ts'
import { MeshDirectory } from '../../unit/mesh/chain/mesh-directory.ts'

const HEAD = 30
const SOON = CREATED + 60_000
const LATE = CREATED + 15 * 86_400_000
const log = createLog({ level: 'silent', format: 'text' })

/** A chain whose only validator is replaced after epochs 5 and 13. Each name gives another history. */
function history(name: string): TestMesh {
  const mesh = new TestMesh({ alpha: 1 })
  for (const height of [4, 12]) {
    mesh.advanceTo(height)
    const keys = keysOf(mesh.newCell(`${name}-${height}`, 1))
    const attestation = mesh.attest(mesh.attestation('alpha', { members: keys, validators: keys }), mesh.validators)
    mesh.advance({ pending: { attestations: [attestation] } })
  }
  mesh.advanceTo(HEAD)
  return mesh
}

describe('whom a node believes when it catches up', () => {
  const directory = new MeshDirectory()
  const ends: (() => unknown)[] = []
  let mesh: TestMesh
  let self: Libp2p
  let peers: Record<'pruned' | 'whole' | 'forked', Libp2p>

  before(async () => {
    await directory.make()
    mesh = history('true')
    self = await startLibp2p()
    ends.push(() => self.stop())
    peers = {
      pruned: await serve(mesh, 4),
      whole: await serve(mesh, 0),
      forked: await serve(history('false'), 4),
    }
  })
  after(async () => {
    for (const end of ends.reverse()) await end()
    await directory.remove()
  })

  const at = (height: number): Checkpoint => ({ height, cid: mesh.finals[height - 1]!.block.value })

  async function localChainOf(of: TestMesh, height: number, keep: number): Promise<LocalChain> {
    const init: LocalChainInit = {
      directory: join(directory.root, String(ends.length)),
      genesis: of.founding,
      meshId: cidText(of.mesh),
      mesh: of.mesh,
      peerId: 'self',
      keep,
      now: () => SOON,
      isValidator: false,
      ports: of.ports,
      fetchReports: async () => [],
      onFatal: (error) => expect.fail(error.message),
      log: log.forComponent('kairos:test'),
    }
    const filled = await LocalChain.open(init)
    for (const { bytes, block, certificate } of of.finals.slice(0, height))
      await filled.application.commit({ value: block.value, bytes }, certificate)
    // The cache of an open store still holds epochs that are pruned.
    await filled.close()
    const localChain = await LocalChain.open(init)
    ends.push(() => localChain.close())
    return localChain
  }

  async function serve(of: TestMesh, keep: number): Promise<Libp2p> {
    const [libp2p, localChain] = [await startLibp2p(), await localChainOf(of, HEAD, keep)]
    const reader = new EpochReader({ localChain, genesis: of.founding } as EpochReaderInit)
    const open = { membership: { member: () => ({}) }, judge: () => undefined, tally: new ChainCounters() }
    await createServing({ ...open, libp2p, localChain, reader, log } as never).start()
    await connect(self, libp2p)
    ends.push(() => libp2p.stop())
    return libp2p
  }

  /** Lets a node of this height meet one peer. The outcome is the basis of its skip, `replays` or `waits`. */
  async function meet(height: number, { peerId: peer }: Libp2p, given = {}, of = mesh) {
    const localChain = await localChainOf(of, height, 64)
    const {
      now = () => SOON,
      elapsed = () => 0,
      client = syncClient(self),
      isFellow = false,
      rounds = 1,
      ...more
    } = given
    const signal = AbortSignal.timeout(30_000)
    let skipped: Skip | undefined
    const facts = {
      self: { key: new TestNode('alpha', 'sensor').key, cell: 'alpha' },
      keep: 64,
      logHeight: 0,
      isExpired: isBeyondTrust(now() - localChain.state.time, localChain.state.policy),
      ...more,
      get chain() {
        return localChain.state
      },
      get nowMs() {
        return elapsed()
      },
    }
    const participant = startParticipant(facts, {
      commit: (epochs) => localChain.application.commitAll(epochs),
      markUnconfirmed: () => localChain.chain.setUnconfirmed(true),
    })
    const skips = new Skips({
      participant,
      client,
      now,
      verify: mesh.ports.verify,
      mayCross: async () => false,
      askPath: (source, from) => askPath(self, source.peer, from, signal),
      store: (skip) => localChain.skipTo((skipped = skip), 'checkpoint'),
    })
    /** Runs one round. @returns the peers from which the node would take epochs */
    async function choose(sources) {
      const chosen = []
      const take = async (from) => void chosen.push(...[from].flat().map((one) => one.peer))
      participant.hint({ type: 'behind', height: HEAD + 1 })
      const survey = async () => sources.map((one) => ({ ...one, id: String(one.peer), isFellow }))
      const skip = (from, isBlocked) => skips.take(from, isBlocked, signal)
      await participant.fetch(
        { fetched: () => localChain.state.height, survey, skip, replay: take, follow: take },
        signal,
      )
      return chosen
    }
    function replayNext() {
      const { bytes, block, certificate } = of.finals[localChain.state.height]
      return participant.commit([{ block: { value: block.value, bytes }, certificate }])
    }
    const sources = [{ peer, ...(await syncClient(self).head(peer, signal)) }]
    const chosen = []
    for (let round = 0; round < rounds; round++) chosen.push(...(await choose(sources)))
    expect(localChain.state.height).to.equal(skipped === undefined ? height : HEAD)
    const outcome = skipped?.basis ?? (chosen.length > 0 ? 'replays' : 'waits')
    return { outcome, skipped, participant, choose, replayNext, localChain }
  }

  const outcome = async (...meeting: Parameters<typeof meet>) => (await meet(...meeting)).outcome
  const late = { now: () => LATE }
  const fellow = { isFellow: true }
  const stalled = { pace: { silenceMs: 60_000, signEveryMs: 1000 } }

  it('follows signatures through pruned changes of the validators, from every height', async () => {
    for (const height of [0, 3, 5, 6, 7, 13, 14, 15, 25])
      expect(await outcome(height, peers.pruned), String(height)).to.equal('signatures')
    expect(await outcome(26, peers.pruned)).to.equal('replays')
  })

  it('refuses a history that former validators have made', async () => {
    expect(await outcome(9, peers.forked, stalled)).to.equal('waits')
    expect(await outcome(0, peers.forked, { ticket: at(20) })).to.equal('waits')
    expect(await outcome(0, peers.forked, { ...fellow, configured: at(20) })).to.equal('waits')
  })

  it('takes nothing from another cell beyond the trusting period, and says what helps', async () => {
    for (const peer of [peers.pruned, peers.whole, peers.forked]) {
      const met = await meet(3, peer, late)
      expect(met.outcome).to.equal('waits')
      expect(explainHindrance(met.participant).hint).to.contain('kairos chain follow')
    }
    expect(await outcome(3, peers.pruned, { ...late, ticket: at(20) })).to.equal('waits')
  })

  it('believes its own cell beyond the trusting period, and its inviter only while it is new', async () => {
    expect(await outcome(3, peers.pruned, { ...late, ...fellow })).to.equal('own cell')
    expect(await outcome(3, peers.whole, { ...late, ...fellow })).to.equal('replays')
    const invited = { ...late, inviter: peers.pruned.peerId.toString() }
    expect(await outcome(0, peers.pruned, invited)).to.equal('inviter')
    expect(await outcome(3, peers.pruned, invited)).to.equal('waits')
  })

  it('uses a pruned checkpoint, also when it has epochs', async () => {
    const expired = { isExpired: true }
    expect(await outcome(0, peers.pruned, { ...expired, ticket: at(8) })).to.equal('checkpoint')
    expect(await outcome(3, peers.pruned, { ...expired, configured: at(8) })).to.equal('checkpoint')
    expect(await outcome(3, peers.whole, { ...expired, configured: at(9) })).to.equal('checkpoint')
  })

  it('lets a witness wait for a peer with all epochs, and keeps its epochs when it skips', async () => {
    expect(await outcome(3, peers.pruned, { keep: 0 })).to.equal('waits')
    let ms = 0
    const met = await meet(3, peers.pruned, { keep: 0, rounds: 2, elapsed: () => (ms += 10_000) })
    expect([met.outcome, await met.localChain.chain.firstFrom(1)]).to.deep.equal(['signatures', 1])
  })

  it('tells a restored validator that it has signed later epochs', async () => {
    const { skipped } = await meet(17, peers.pruned, { self: { key: mesh.validators[0]!.key, cell: 'alpha' } })
    expect(skipped!.signed).to.equal(HEAD)
  })

  const stripped = ({ bytes, certificate }) => ({
    height: certificate.height,
    block: bytes,
    certificate: certificateCodec.encode(plain(certificate)),
  })
  /** The peer answers each request for a range from these epochs, without their vote extensions. */
  const stripping = (finals) => ({
    client: {
      ...syncClient(self),
      async *range(_peer, from, count) {
        yield* finals.slice(from - 1, from - 1 + count).map(stripped)
      },
    },
  })

  it('lets a validator skip to an epoch without vote extensions only if the next is final, or for a recovery', async () => {
    const four = new TestMesh({ alpha: 1, beta: 1, gamma: 1, delta: 1 })
    four.advanceTo(HEAD + 1)
    const [peer, upToHead] = [await serve(four, 4), four.finals.slice(0, HEAD)]
    const validator = { self: { key: four.cell('beta')[0].key, cell: 'beta' } }
    const unsigned = { ...four.finals[HEAD], certificate: upToHead.at(-1).certificate }
    for (const finals of [upToHead, [...upToHead, unsigned]]) {
      const met = await meet(3, peer, { ...validator, ...stripping(finals) }, four)
      expect(met.outcome).to.equal('waits')
      expect(met.participant.state.refusal).to.contain(`epoch ${HEAD} without its vote extensions`)
    }
    expect(await outcome(3, peer, { ...validator, ...stripping(four.finals) }, four)).to.equal('signatures')
    expect(await outcome(3, peer, validator, four)).to.equal('signatures')
    const configured = { height: HEAD, cid: upToHead.at(-1).block.value }
    expect(await outcome(3, peer, { ...validator, ...stripping(upToHead), configured }, four)).to.equal('checkpoint')
    const recovering = { ...validator, ownRecovery: 'due' }
    expect(await outcome(3, peer, { ...recovering, ...stripping(upToHead) }, four)).to.equal('signatures')
  })

  it('asks for no vote extensions on a sole validator, or on a node without a vote', async () => {
    for (const node of [{ self: { key: mesh.validators[0].key, cell: 'alpha' } }, {}])
      expect(await outcome(17, peers.pruned, { ...node, ...stripping(mesh.finals) })).to.equal('signatures')
  })

  it('skips after all if the peer that claims the next epoch has brought it no further for 30 s', async () => {
    let ms = 0
    const { choose, replayNext, localChain } = await meet(3, peers.whole, { elapsed: () => ms })
    const [peer, signal] = [peers.pruned.peerId, AbortSignal.timeout(30_000)]
    const liar = { peer: peers.whole.peerId, height: 5, lowest: 1 }
    const sources = [liar, { peer, ...(await syncClient(self).head(peer, signal)) }]
    await replayNext()
    // The new epoch starts the count again, and so does a minute without peers.
    for (ms of [20_000, 40_000, 100_000, 129_000]) expect(await choose(sources)).to.deep.equal([liar.peer])
    ms = 130_000
    await choose(sources)
    expect(localChain.state.height).to.equal(HEAD)
  })

  const alone = { ...late, self: { key: new TestNode('beta', 'beta').key, cell: 'beta' } }

  it('makes a lone node wait for a checkpoint beyond the trusting period, however long that takes', async () => {
    let ms = 0
    for (const keep of [64, 0])
      expect(await outcome(28, peers.whole, { ...alone, keep, rounds: 2, elapsed: () => (ms += 10_000) })).to.equal(
        'waits',
      )
    expect(await outcome(28, peers.whole, { ...alone, configured: at(HEAD) })).to.equal('checkpoint')
  })

  it('lets a lone validator take the one epoch that it missed when the whole mesh stopped, and no more', async () => {
    const four = new TestMesh({ alpha: 1, beta: 1, gamma: 1, delta: 1 })
    four.advanceTo(HEAD)
    const peer = await serve(four, 0)
    const validator = { ...late, self: { key: four.cell('beta')[0]!.key, cell: 'beta' } }
    expect(await outcome(HEAD - 1, peer, validator, four)).to.equal('replays')
    expect(await outcome(HEAD - 2, peer, validator, four)).to.equal('waits')
  })

  it('goes on replaying from its inviter until it has first caught up', async () => {
    const { peerId: peer } = peers.whole
    const { choose, replayNext } = await meet(0, peers.whole, { ...alone, inviter: peer.toString() })
    await replayNext()
    const signal = AbortSignal.timeout(30_000)
    expect(await choose([{ peer, ...(await syncClient(self).head(peer, signal)) }])).to.have.length(1)
  })

  it('marks what a witness replays late as unconfirmed, until a checkpoint or its cell confirms it', async () => {
    const { replayNext, localChain } = await meet(28, peers.whole, { ...alone, keep: 0, configured: at(HEAD) })
    const trust = (now: number, ...fellows: Libp2p[]) =>
      new ChainTrust({
        localChain,
        client: syncClient(self),
        now: () => now,
        fellows: () => fellows.map((one) => one.peerId),
      })
    await replayNext()
    await trust(LATE).compare(at(28))
    expect([await trust(SOON).confidence(), await trust(SOON).checkpoint()]).to.deep.equal(['unconfirmed', undefined])
    // A fellow whose answer comes late leaves the epochs unconfirmed.
    const answerOf = (peer: Libp2p) =>
      until(async () => {
        const confidence = await trust(SOON, peer).confidence()
        return confidence !== 'unconfirmed' && confidence
      })
    expect(await answerOf(peers.forked)).to.equal('contradicted')
    expect(await answerOf(peers.pruned)).to.equal('confirmed')
    await replayNext()
    await trust(SOON).compare(at(28))
    expect(await trust(SOON).confidence()).to.equal('confirmed')
  })

  it('brings an absent browser up to date through its own cell alone', async () => {
    Object.assign(globalThis, { self: globalThis })
    ends.push(() => Reflect.deleteProperty(globalThis, 'self'))
    for (const [peer, isOfCell] of [peers.pruned, peers.whole].flatMap(
      (one) =>
        [
          [one, true],
          [one, false],
        ] as const,
    )) {
      const epochs = new Epochs({
        libp2p: self,
        meshId: cidText(mesh.mesh),
        epochSources: () => [peer.peerId],
        isOfCell: () => isOfCell,
        last: { ...at(3), time: CREATED, signed: 1, trust: 'genesis', recovery: undefined },
        checkpoint: undefined,
        onVerified: () => undefined,
        onLie: () => undefined,
      })
      epochs.start()
      await until(() => epochs.problem !== undefined || epochs.last!.height > 3).finally(() => epochs.stop())
      expect(epochs.last!.height, epochs.problem?.message).to.equal(isOfCell ? HEAD : 3)
    }
  })

  it('drops the oldest landmarks of each kind beyond their limit', async () => {
    const database = await openDatabase(join(directory.root, 'landmarks'), { onFatal: () => undefined })
    ends.push(() => database.close())
    const landmarks = new Landmarks(database, 4, 1)
    for (const { bytes, block } of mesh.finals)
      await database.batch(await landmarks.keep(block.header.height, bytes, async () => Uint8Array.of(1)))
    const reopened = new Landmarks(database, 4)
    await reopened.open()
    expect([13, 27, HEAD].map((height) => reopened.atOrBefore(height))).to.deep.equal([0, 14, 28])
  })
})
