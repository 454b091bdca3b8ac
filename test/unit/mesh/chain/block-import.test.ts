import { expect } from 'chai'
import { certificateCodec, isWhole, plain, type MeshState } from '../../../../consensus/chain/index.ts'
import { EpochIntake, type IntakeInit } from '../../../../node/mesh/chain/epochs/block-import.ts'
import { verifyAside } from '../../../../protocols/shared/signature.ts'
import type { SyncEpoch } from '../../../../protocols/sync/index.ts'
import { TestChain } from '../../consensus/light/record.ts'

const HEIGHTS = 6

describe('mesh: epochs that others decided', () => {
  const record = new TestChain()
  const states: MeshState[] = [record.state]
  while (record.state.height < HEIGHTS) {
    record.advance()
    states.push(record.state)
  }
  const epochOf = (height: number, isPlain: boolean): SyncEpoch => {
    const { bytes, certificate } = record.finals[height - 1]!
    const given = isPlain ? plain(certificate) : certificate
    return { height, block: bytes, certificate: certificateCodec.encode(given) }
  }
  let height: number
  let now: number
  let committed: { height: number; isExtended: boolean }[]
  const write: IntakeInit['commit'] = async (decided) => {
    for (const { certificate } of decided) committed.push({ height: ++height, isExtended: isWhole(certificate) })
  }
  const intakeOf = (builds: boolean, commit = write): EpochIntake =>
    new EpochIntake({ state: () => states[height]!, verify: verifyAside, builds: () => builds, now: () => now, commit })
  const give = async (intake: EpochIntake, ...epochs: SyncEpoch[]): Promise<void> => {
    expect(await intake.verify(epochs)).to.equal(epochs.length)
    await intake.take()
    await intake.settled()
  }

  beforeEach(() => {
    ;[height, now, committed] = [0, 0, []]
  })

  it('are final here one after the other, where nobody builds on them as they come', async () => {
    const intake = intakeOf(false)
    for (let at = 1; at <= HEIGHTS; at++) {
      await give(intake, epochOf(at, true))
      expect([height, intake.height]).to.deep.equal([at, at])
    }
  })

  it('without what their signers saw wait for the next where this node may build on them', async () => {
    const intake = intakeOf(true)
    await give(intake, epochOf(1, true))
    expect([height, intake.height]).to.deep.equal([0, 1])
    await give(intake, epochOf(2, true))
    expect([height, intake.height]).to.deep.equal([1, 2])
    await give(intake, epochOf(3, false))
    expect([height, intake.height]).to.deep.equal([3, 3])
    expect(committed.at(-1)).to.deep.equal({ height: 3, isExtended: true })
  })

  it('in a row are written together, all but one that waits for the next', async () => {
    const intake = intakeOf(true)
    await give(intake, epochOf(1, true), epochOf(2, true), epochOf(3, true))
    expect([height, intake.height]).to.deep.equal([2, 3])
    await give(intake, epochOf(4, true), epochOf(5, false))
    expect([height, intake.height]).to.deep.equal([5, 5])
    expect(committed.map(({ isExtended }) => isExtended)).to.deep.equal([false, false, false, false, true])
  })

  it('are asked for again when the next does not come: a liar may have taken away what the signers saw', async () => {
    const intake = intakeOf(true)
    await give(intake, epochOf(1, true))
    now = 60_000
    expect(intake.height).to.equal(0)
    await give(intake, epochOf(1, false))
    expect(committed).to.deep.equal([{ height: 1, isExtended: true }])
  })

  it('wait for the next from the end of the write on, however long that took', async () => {
    const disk = Promise.withResolvers<void>()
    const intake = intakeOf(true, async (decided) => {
      await disk.promise
      await write(decided)
    })
    await intake.verify([epochOf(1, true), epochOf(2, true), epochOf(3, true)])
    await intake.take()
    expect(await intake.verify([epochOf(4, true)])).to.equal(1)
    now = 60_000
    disk.resolve()
    await intake.settled()
    expect([height, intake.height]).to.deep.equal([2, 3])
    await intake.take()
    await intake.settled()
    expect([height, intake.height]).to.deep.equal([3, 4])
  })

  it('are let go of when they are decided here meanwhile', async () => {
    const intake = intakeOf(true)
    await give(intake, epochOf(1, true))
    height = 1
    expect(intake.height).to.equal(1)
    expect(await intake.verify([epochOf(2, false), epochOf(3, false)])).to.equal(2)
    height = 2
    await intake.take()
    await intake.settled()
    expect(committed).to.deep.equal([{ height: 3, isExtended: true }])
  })

  it('are checked while those before are written, and a failed write is thrown to who gives the next', async () => {
    const disk = Promise.withResolvers<void>()
    const intake = intakeOf(false, () => disk.promise)
    expect(await intake.verify([epochOf(1, true)])).to.equal(1)
    await intake.take()
    expect([height, intake.height]).to.deep.equal([0, 1])
    expect(await intake.verify([epochOf(2, true)])).to.equal(1)
    disk.reject(new Error('no space'))
    const thrown = await intake.take().catch((error: Error) => error.message)
    expect(thrown).to.equal('no space')
  })

  it('are refused when one signature of a vote, or of what its signer saw, is not valid', async () => {
    const { certificate } = record.finals[0]!
    const forged = (change: (signature: (typeof certificate.signatures)[number]) => object): SyncEpoch => {
      const signatures = certificate.signatures.map((one, at) => (at === 1 ? { ...one, ...change(one) } : one))
      return { ...epochOf(1, false), certificate: certificateCodec.encode({ ...certificate, signatures }) }
    }
    const other = certificate.signatures[0]!
    const intake = intakeOf(true)
    const vote = forged(() => ({ signature: other.signature }))
    expect(await intake.verify([vote])).to.equal('E_CERTIFICATE_SIGNATURE')
    const seen = forged(({ extension }) => ({
      extension: { ...extension!, signature: other.extension!.signature },
    }))
    expect(await intake.verify([seen])).to.equal('E_EPOCH_EXTENSION')
    await intake.take()
    await intake.settled()
    expect([height, intake.height]).to.deep.equal([0, 0])
  })

  it('must each follow on the one before, held or final', async () => {
    const intake = intakeOf(true)
    expect(await intake.verify([epochOf(2, true)])).to.be.a('string')
    await give(intake, epochOf(1, true))
    expect(await intake.verify([epochOf(1, true)])).to.be.a('string')
    expect(await intake.verify([epochOf(3, true)])).to.be.a('string')
    expect(await intake.verify([epochOf(2, true)])).to.equal(1)
  })
})
