import { expect } from 'chai'
import { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import { signedAttestationCodec } from '../../../../consensus/chain/attestation-codec.ts'
import { DOMAIN } from '../../../../consensus/chain/signed-bytes.ts'
import { statementCodec } from '../../../../consensus/chain/signed-state.ts'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { askState } from '../../../../node/files/names/peer-routes.ts'
import { StateReader } from '../../../../node/files/names/state-reader.ts'
import { outdated } from '../../../../node/mesh/calls/call-node.ts'
import { sign } from '../../../../protocols/shared/signature.ts'
import { answerRoutes } from '../../../helpers/network/callee.ts'
import { connect, startLibp2p } from '../../../helpers/network/libp2p-pair.ts'

const DAY_MS = 86_400_000
const rootOf = async (id) => CID.createV1(0x71, await sha256.digest(Uint8Array.of(id))).bytes

describe('a reader of another cell', () => {
  let [own, members, operator, mesh, signed, isUpgraded] = []

  before(async () => {
    ;[own, ...members] = await Promise.all([startLibp2p(), startLibp2p(), startLibp2p()])
    const key = await generateKeyPair('Ed25519')
    mesh = await rootOf(0)
    operator = { cell: 'alpha', members: [key.publicKey.raw], attested: { epoch: 1, index: 1, root: await rootOf(1) } }
    const a = statementCodec.encode({
      mesh,
      cell: 'alpha',
      generation: 0,
      epoch: 1,
      index: 2,
      root: await rootOf(2),
      revoked: [],
    })
    signed = signedAttestationCodec.encode({ a, s: [[key.publicKey.raw, await sign(key, DOMAIN.state, a)]] })
    for (const [at, member] of members.entries()) {
      await answerRoutes(member, [
        [askState, () => (at === 0 && isUpgraded ? signed : Promise.reject(outdated('nas')))],
      ])
      await connect(own, member)
    }
  })
  after(() => Promise.all([own, ...members].map((node) => node.stop())))

  /** Returns the index of the version that a new reader accepts. */
  function read({ ageMs = 0, stale = false } = {}) {
    const policy = { trustingMs: 14 * DAY_MS, idleEpochMs: 60_000 }
    const reader = new StateReader({
      chain: { state: { mesh, height: 1, time: 0, policy, revoked: [], out: [], operators: [operator] } },
      network: { libp2p: own, status: () => undefined, connect: () => Promise.reject(new Error('it is off')) },
      membership: {
        self: { peerId: `${own.peerId}`, cell: 'alpha' },
        member: () => ({ cell: 'alpha', role: 'full' }),
        limitOf: () => undefined,
        isRevoked: () => false,
      },
      clock: { latest: () => ageMs },
      store: () => ({ getSync: () => undefined, put: async () => undefined }),
    })
    return reader.read({
      cell: 'alpha',
      signal: new AbortController().signal,
      stale,
      prove: async (_, { index }) => index,
      failure: (why) => new Error(why),
    })
  }

  it('takes the signed state, in whatever order it asks a member of the last release', async () => {
    isUpgraded = true
    for (let round = 0; round < 12; round++) expect(await read()).to.equal(2)
  })

  it('takes what the chain has from a cell that runs only the last release', async () => {
    isUpgraded = false
    expect(await read()).to.equal(1)
  })

  it('reads beyond the trusting period only what may be stale', async () => {
    for (isUpgraded of [true, false]) {
      const ageMs = 15 * DAY_MS
      expect(await read({ ageMs }).catch(({ message }) => message)).to.include('trusting period')
      expect(await read({ ageMs, stale: true })).to.equal(1)
    }
  })
})
