import { cp, mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from 'chai'
import { extensionCodec } from '../../../../consensus/chain/index.ts'
import { cidText } from '../../../../consensus/light/text.ts'
import { LocalChain } from '../../../../node/mesh/chain/epochs/local-chain.ts'
import { createLog } from '../../../../node/base/telemetry/log.ts'
import { CREATED, TestMesh, type TestNode } from '../../consensus/chain/mesh.ts'

describe('the chain of a validator', () => {
  let directory: string
  beforeEach(async () => (directory = await mkdtemp(join(tmpdir(), 'kairos-record-'))))
  afterEach(() => rm(directory, { recursive: true }))

  const open = (mesh: TestMesh, path = directory, isFollower = false, now = CREATED) =>
    LocalChain.open({
      directory: path,
      genesis: mesh.founding,
      meshId: cidText(mesh.mesh),
      mesh: mesh.mesh,
      peerId: mesh.validators[0]!.peerId,
      keep: 0,
      now: () => now,
      isValidator: !isFollower,
      isFollower,
      ports: mesh.ports,
      fetchReports: async () => [],
      onFatal: (error) => {
        throw error
      },
      log: createLog({ level: 'silent', format: 'text' }).forComponent('record'),
    })

  /** @returns the height of the log that is made anew beside three epochs */
  async function heightAfterLoss(mesh: TestMesh): Promise<number> {
    mesh.advanceTo(3)
    const localChain = await open(mesh)
    expect(localChain.wal!.height).to.equal(0)
    for (const { bytes, block, certificate } of mesh.finals)
      await localChain.application.commit({ value: block.value, bytes }, certificate)
    await localChain.close()
    await rm(join(directory, 'wal'), { recursive: true })
    const again = await open(mesh)
    const { height } = again.wal!
    await again.close()
    return height
  }

  it('skips the epoch that it may have voted on if its log was lost', async () => {
    expect(await heightAfterLoss(new TestMesh({ a: 1, b: 1, c: 1, d: 1 }))).to.equal(5)
  })

  it('skips nothing after the loss of its log if it is the only validator', async () => {
    expect(await heightAfterLoss(new TestMesh({ a: 1 }))).to.equal(0)
  })

  it('writes the epochs of a follower when the policy changes and when it stops, and not in between', async () => {
    const mesh = new TestMesh({ a: 1 })
    mesh.carry({ type: 'policy-set', policy: { maxValidators: 3 } })
    mesh.advanceTo(8)
    const [running, crashed] = [join(directory, 'running'), join(directory, 'crashed')]
    const localChain = await open(mesh, running, true)
    for (const { bytes, block, certificate } of mesh.finals)
      await localChain.application.commit({ value: block.value, bytes }, certificate)
    await cp(running, crashed, { recursive: true })
    await localChain.close()
    const [stopped, copy] = [await open(mesh, running, true), await open(mesh, crashed, true)]
    await Promise.all([stopped.close(), copy.close()])
    expect([stopped.state.height, copy.state.height, copy.state.policy.maxValidators]).to.deep.equal([8, 2, 3])
  })

  it('keeps the date of reports that were named before a halt in the middle of a vote, also across a restart', async () => {
    const mesh = new TestMesh({ a: 1, b: 1, c: 1, d: 1, e: 1, f: 1, g: 1 })
    const [before, after] = [CREATED + 1000, CREATED + 30 * 86_400_000]
    const { bytes, block } = mesh.build()
    const halted = await open(mesh, directory, false, before)
    await halted.application.persist({ value: block.value, bytes })
    await halted.wal!.append(1, [Uint8Array.of(1)])
    await halted.close()

    const resumed = await open(mesh, directory, false, after)
    await resumed.application.persist({ value: block.value, bytes })
    const voteFor = (value: Uint8Array) => extensionCodec.decode(resumed.application.extension(0, value))
    const [late, other] = [voteFor(block.value), voteFor(mesh.build({}, 1).block.value)]
    await resumed.close()
    expect(other.time).to.equal(after)

    const early = mesh.validators.slice(0, 3)
    const report = mesh.report(early[0]!, [2 ** 30, 0])
    const extension = (node: TestNode, honest: typeof late) => (early.includes(node) ? honest : late)
    mesh.advance({ holds: () => [report], clock: () => before, extension })
    const next = mesh.advance()
    expect([next.reports, next.header.time]).to.deep.equal([[report], before])
  })

  describe('with proposed blocks', () => {
    const mesh = new TestMesh({ a: 1 }, {}, 3)
    mesh.advanceTo(2)
    const [first, other] = mesh.finals.map(({ bytes, block }) => ({ value: block.value, bytes }))
    const text = (bytes?: Uint8Array) => bytes && Buffer.from(bytes).toString('hex')

    /** Reads both blocks from the files as a crash would leave them now. */
    async function afterCrash(): Promise<(string | undefined)[]> {
      const copy = await mkdtemp(join(directory, 'copy-'))
      for (const name of ['wal', 'chain']) await cp(join(directory, name), join(copy, name), { recursive: true })
      const localChain = await open(mesh, copy)
      const found = [text(await localChain.proposal(first!.value)), text(await localChain.proposal(other!.value))]
      await localChain.close()
      return found
    }

    it('writes the first block with the next vote, and any other at once', async () => {
      const localChain = await open(mesh)
      await localChain.application.persist(first!)
      await localChain.application.persist(other!)
      expect(text(await localChain.proposal(first!.value))).to.equal(text(first!.bytes))
      expect(await afterCrash()).to.deep.equal([undefined, text(other!.bytes)])
      await localChain.wal!.append(1, [Uint8Array.of(1)])
      expect(await afterCrash()).to.deep.equal([text(first!.bytes), text(other!.bytes)])
      await localChain.close()
    })

    it('does not offer the block of an earlier height as a checked one', async () => {
      const localChain = await open(mesh)
      await localChain.application.persist(first!)
      await localChain.wal!.append(1, [Uint8Array.of(1)])
      await localChain.application.commit(first!, mesh.finals[0]!.certificate)
      expect(await localChain.proposal(first!.value)).to.equal(undefined)
      expect(await afterCrash()).to.deep.equal([undefined, undefined])
      await localChain.close()
    })
  })
})
