import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { encode } from '@ipld/dag-cbor'
import { expect } from 'chai'
import { cidOf } from '../../../../consensus/chain/cid.ts'
import { buildExport } from '../../../../consensus/light/build-export.ts'
import { decodeExport, encodeExport } from '../../../../consensus/light/file.ts'
import { verifyExport } from '../../../../consensus/light/index.ts'
import { vouchFrom } from '../../../../consensus/light/vouch.ts'
import { readSet } from '../../../../consensus/light/wire.ts'
import { isRemembered, remember } from '../../../../node/mesh/chain/proofs/made-here.ts'
import { withPeriod } from '../../../../node/mesh/chain/proofs/period.ts'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { verifyBytes as verify } from '../../../../protocols/shared/signature.ts'
import { CREATED, LightChain } from '../../../helpers/chain/light-chain.ts'

const DAY_MS = 86_400_000
const day = (days: number): number => CREATED + days * DAY_MS

function outcome(check: () => unknown): string {
  try {
    check()
    return 'valid'
  } catch (error) {
    return codeOf(error)
  }
}

describe('the trusting period of a checkpoint', () => {
  const stateWith = (days: number) => encode({ policy: { trustingMs: days * DAY_MS } })

  async function exported(atCheckpoint: number, atEpoch: number, today: number) {
    const chain = new LightChain(() => [1], 4)
    const stateBefore = (height: number) => stateWith(height === 2 ? atCheckpoint : atEpoch)
    for (const height of [2, 4]) chain.epochs[height - 1] = chain.make(height, { state: cidOf(stateBefore(height)) })
    chain.stateBefore = async (height) => stateBefore(height)
    const file = await withPeriod(await buildExport(chain, 4, 2), chain, day(today))
    const checkpoint = { height: 2, cid: chain.epochs[1]!.cid }
    const on = (days: number, bytes = file) =>
      outcome(() => verifyExport(bytes, { checkpoint, now: day(days), verify }))
    return { file, on }
  }

  it('is honoured when it is longer or shorter than the default', async () => {
    const { on } = await exported(365, 365, 20)
    expect([on(364), on(366)]).to.deep.equal(['valid', 'E_LIGHT_TRUST_EXPIRED'])
    expect((await exported(1, 1, 2)).on(2)).to.equal('E_LIGHT_TRUST_EXPIRED')
  })

  it('comes neither from the proved epoch nor from a state that the checkpoint does not name', async () => {
    const { file, on } = await exported(14, 365, 20)
    expect(on(20)).to.equal('E_LIGHT_TRUST_EXPIRED')
    expect(on(20, encodeExport({ ...decodeExport(file), firstState: stateWith(365) }))).to.equal(
      'E_LIGHT_TRUST_EXPIRED',
    )
  })

  it('is left out of a file that an earlier release would accept', async () => {
    expect(decodeExport((await exported(365, 365, 13)).file)).to.not.have.property('firstState')
  })
})

describe('the validators that a node trusts', () => {
  it('vouch for the earlier and later epochs that they signed, within the trusting period', async () => {
    const chain = new LightChain((height) => (height < 3 ? [1] : [2]), 7)
    const { cid, header } = chain.epochs[4]!
    const head = { ...header, cid, next: readSet(chain.keep(chain.setAt(6))) }
    async function vouched(height: number, days = 1) {
      const file = await buildExport(chain, height, height)
      return outcome(() => vouchFrom(head, file, { now: day(days), trustingMs: 14 * DAY_MS, verify }))
    }
    for (const height of [3, 5, 6, 7]) expect(await vouched(height)).to.equal('valid')
    expect(await vouched(2)).to.equal('E_LIGHT_OVERLAP')
    for (const height of [3, 7]) expect(await vouched(height, 15)).to.equal('E_LIGHT_TRUST_EXPIRED')
    chain.epochs[4] = chain.make(5, { round: 1 })
    expect(await vouched(5)).to.equal('E_LIGHT_CHAIN')
  })
})

describe('the proofs that a node remembers', () => {
  it('are the newest ones', async () => {
    const folder = await mkdtemp(join(tmpdir(), 'kairos-proofs-'))
    const proofs = [1, 2, 3, 4, 5].map((byte) => Uint8Array.of(byte))
    for (const proof of proofs) await remember(folder, proof, 2)
    const known = await Promise.all(proofs.map((proof) => isRemembered(folder, proof)))
    await rm(folder, { recursive: true })
    expect(known).to.deep.equal([false, false, true, true, true])
  })
})
