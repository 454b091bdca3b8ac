import { createHash } from 'node:crypto'
import { expect } from 'chai'
import * as fc from 'fast-check'
import { signedAttestationCodec } from '../../../consensus/chain/attestation-codec.ts'
import { DOMAIN } from '../../../consensus/chain/signed-bytes.ts'
import { judgeState, statementCodec } from '../../../consensus/chain/signed-state.ts'
import { encode } from '../../../protocols/shared/dag-cbor.ts'
import { rounds } from '../../helpers/seeds.ts'

const DAY_MS = 86_400_000
const MESH = new Uint8Array(36).fill(7)
const RUNS = { seed: 152, numRuns: rounds(2000, 200) }

const keyOf = (id) => new Uint8Array(32).fill(id)
const rootOf = (id) => new Uint8Array(36).fill(id)
const keysOf = (ids) => ids.toSorted((a, b) => a - b).map(keyOf)
const range = (count) => Array.from({ length: count }, (_, at) => at)
/** A hash stands for the signature, because the rule only asks whether one is valid. */
const signatureOf = (key, domain, body) =>
  Uint8Array.from(createHash('sha512').update(key).update(domain).update(body).digest())
const verify = (key, domain, body, signature) => Buffer.compare(signatureOf(key, domain, body), signature) === 0

const versionOf = (given = {}) => ({ generation: 0, epoch: 5, index: 50, root: rootOf(1), revoked: [], ...given })

function signed(signers, given = {}, domain = DOMAIN.state) {
  const a = statementCodec.encode({ mesh: MESH, cell: 'alpha', ...versionOf(given) })
  return signedAttestationCodec.encode({ a, s: keysOf(signers).map((key) => [key, signatureOf(key, domain, a)]) })
}

function readerOf({ size = 3, state = {}, operator = {}, ...rest } = {}) {
  const policy = { trustingMs: 14 * DAY_MS, idleEpochMs: 60_000 }
  return {
    state: { mesh: MESH, height: 10, time: 0, policy, revoked: [], out: [], ...state },
    operator: { cell: 'alpha', members: keysOf(range(size)), attested: undefined, ...operator },
    accepted: undefined,
    now: 0,
    isRevoked: () => false,
    verify,
    ...rest,
  }
}

const verdictOf = (bytes, reader) => judgeState(bytes, readerOf(reader)).refusal ?? 'accepted'
const place = fc.record({ epoch: fc.nat(10), index: fc.nat(6) })
const rankOf = ({ epoch, index }) => 100 * epoch + index
const ids = fc.subarray(range(9))

describe('a reader of another cell', () => {
  it('counts only recorded members that are not revoked, and needs more than half of all recorded ones', async () => {
    const few = fc.subarray(range(9), { maxLength: 1 })
    const revoked = fc.record({ onChain: few, out: few, locally: few, earlier: few, inStatement: few })
    const verdicts = new Set()
    await fc.assert(
      fc.property(fc.integer({ min: 1, max: 7 }), ids, revoked, ids, (size, signers, by, byOtherCell) => {
        const revocations = (cell, some) => keysOf(some).map((subject) => ({ subject, cell }))
        const verdict = verdictOf(signed(signers, { revoked: keysOf(by.inStatement) }), {
          size,
          state: {
            revoked: [...revocations('alpha', by.onChain), ...revocations('beta', byOtherCell)],
            out: keysOf(by.out),
          },
          accepted: versionOf({ index: 1, revoked: keysOf(by.earlier) }),
          isRevoked: ([id]) => by.locally.includes(id),
        })
        const counted = signers.filter((id) => id < size && !Object.values(by).flat().includes(id))
        expect(verdict).to.equal(counted.length > size / 2 ? 'accepted' : 'minority')
        verdicts.add(verdict)
      }),
      RUNS,
    )
    expect(verdicts.size).to.equal(2)
  })

  it('never goes back behind what it or the chain has, in whatever order states are replayed', async () => {
    const event = fc.record({ place, isOnChain: fc.boolean(), root: fc.nat(1) })
    await fc.assert(
      fc.property(fc.array(event, { maxLength: 12 }), (events) => {
        let [accepted, attested, newest] = []
        for (const one of events) {
          const version = versionOf({ ...one.place, root: rootOf(one.root) })
          if (one.isOnChain) {
            if (attested === undefined || rankOf(version) > rankOf(attested)) attested = version
            if (attested === version && (newest === undefined || rankOf(version) >= rankOf(newest))) newest = version
            continue
          }
          const verdict = verdictOf(signed([0, 1], version), { accepted, operator: { attested } })
          const isSame = newest && rankOf(newest) === rankOf(version) && newest.root[0] === one.root
          const isGood = newest === undefined || isSame || rankOf(version) > rankOf(newest)
          expect(verdict).to.equal(isGood ? 'accepted' : 'older')
          if (isGood) accepted = newest = version
        }
      }),
      RUNS,
    )
  })

  it('refuses an epoch of the future, so that the next attestation undoes whatever stolen keys have signed', async () => {
    await fc.assert(
      fc.property(fc.nat(20), fc.maxSafeNat(), ids, (epoch, index, slandered) => {
        const forged = versionOf({ epoch, index, revoked: keysOf(slandered.filter((id) => id > 1)) })
        expect(verdictOf(signed([0, 1], forged))).to.equal(epoch > 10 ? 'future' : 'accepted')
        const honest = versionOf({ epoch: 11, index: 1, root: rootOf(2) })
        const later = { state: { height: 12 }, operator: { members: keysOf([2, 3, 4]), attested: honest } }
        if (epoch <= 10) expect(verdictOf(signed([2, 3], honest), { ...later, accepted: forged })).to.equal('accepted')
      }),
      RUNS,
    )
  })

  it('accepts only the generation on the chain, which may then go back', async () => {
    await fc.assert(
      fc.property(fc.nat(3), fc.nat(3), fc.nat(3), place, (generation, recorded, before, at) => {
        const reader = { operator: recorded === 0 ? {} : { generation: recorded } }
        const verdict = verdictOf(signed([0, 1], { generation, ...at }), {
          ...reader,
          accepted: versionOf({ generation: before, index: 1000 }),
        })
        // A cell that has left the mesh may come back with a lower generation, but only at a later epoch.
        const isNew = generation > before || at.epoch > 5
        expect(verdict).to.equal(generation !== recorded ? 'generation' : isNew ? 'accepted' : 'older')
      }),
      RUNS,
    )
  })

  it('believes the recorded members only within the trusting period', async () => {
    await fc.assert(
      fc.property(fc.integer({ min: -3, max: 3 }), fc.constantFrom(1, DAY_MS), (offset, unit) => {
        const verdict = verdictOf(signed([0, 1]), { now: 14 * DAY_MS + offset * unit })
        expect(verdict).to.equal(offset > 0 ? 'expired' : 'accepted')
      }),
      RUNS,
    )
  })

  it('refuses a statement of which any bit has changed', async () => {
    const good = signed([0, 1])
    await fc.assert(
      fc.property(fc.nat(good.length - 1), fc.nat(7), (at, bit) => {
        expect(verdictOf(good.with(at, good[at] ^ (1 << bit)))).not.to.equal('accepted')
      }),
      RUNS,
    )
  })

  it('refuses signatures for another mesh, cell or purpose, and one member that signs twice', () => {
    expect(verdictOf(signed([0, 1], { mesh: rootOf(8) }))).to.equal('malformed')
    expect(verdictOf(signed([0, 1], { cell: 'beta' }))).to.equal('malformed')
    expect(verdictOf(signed([0, 1], {}, DOMAIN.attestation))).to.equal('minority')
    const { a, s } = signedAttestationCodec.decode(signed([0]))
    expect(verdictOf(encode({ a, s: [...s, ...s] }))).to.equal('malformed')
  })
})
