import { existsSync } from 'node:fs'
import { cp, mkdtemp, rename, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from 'chai'
import {
  commandCodec,
  generationOf,
  initialState,
  isGranted,
  isLeftBehind,
  nextGeneration,
  revocationOf,
  withWholeLog,
} from '../../../../consensus/cell-state/index.ts'
import { finishSwap } from '../../../../node/mesh/cell/recovery/directory-swap.ts'
import { currentMembers } from '../../../../node/mesh/cell/members/membership-queries.ts'
import { startGeneration } from '../../../../node/mesh/cell/recovery/start-generation.ts'
import { openSurvived, type StoppedCell } from '../../../../node/mesh/cell/recovery/stopped-cell.ts'
import { generationHeads, readRival, successorOf } from '../../../../node/mesh/cell/members/succession.ts'
import { noteSuperseded } from '../../../../node/mesh/cell/recovery/superseded.ts'
import { bytes, commandOf, peer, type Body } from '../../consensus/cell-state/cell.ts'
import { inFull } from '../../../helpers/in-full.ts'

const [A, B, C] = [peer('A'), peer('B'), peer('C')]

/** The state after a log in which nothing is known to be committed. */
function after(...log: (Body | 'change')[]) {
  const entries = log.map((body, at) => {
    const place = { index: at + 1, term: 1 }
    if (body === 'change') return { ...place, kind: 'change' as const, data: bytes(1) }
    const command = commandOf(body, { session: { client: 'c', opened: 0, sequence: at + 1 } })
    return { ...place, kind: 'normal' as const, data: commandCodec.encode(command) }
  })
  return withWholeLog(initialState(), entries)
}

const joins = [A, B, C].map((peerId): Body => ({ type: 'member-join', peerId, incarnation: bytes(1) }))
const start = (by: string, time = 5000, id = 7) =>
  ({ by, time, cause: 'recover', id: bytes(id), incarnation: bytes(2) }) as const

describe('a new generation of a cell', () => {
  it('keeps an uncommitted revocation that only a promotion before it made possible', () => {
    const revoke: Body = { type: 'certificate-revoke', peerId: A, by: B, reason: 'stolen' }
    const state = after(...joins, 'change', { type: 'member-promoted', raftId: 2 }, revoke)
    const { tree } = nextGeneration(state, start(B))
    expect(revocationOf(tree, A)).to.include({ reason: 'stolen' })
    expect(currentMembers(tree).map(({ peerId, status }) => [peerId, status])).to.deep.equal([[B, 'voter']])
    expect([A, B, C].map((peerId) => isLeftBehind(tree, peerId))).to.deep.equal([false, false, true])
    expect([A, B, C].map((peerId) => isGranted(tree, peerId))).to.deep.equal([false, true, false])
    expect(() => nextGeneration(state, start(A))).to.throw(/revoked this node/)
  })

  it('sees another generation alike from both sides, whatever the clocks showed', () => {
    const old = after(...joins)
    const [first, second] = [nextGeneration(old, start(B)), nextGeneration(old, start(C, 6000, 1))]
    const seen = (own, other, hasLeader = true) => readRival(generationHeads(other.tree, hasLeader), own.tree)
    for (const rival of [seen(first, second), seen(second, first)])
      expect(rival).to.include({ number: 1, isLater: false, hasLeader: true })
    expect(seen(old, first)).to.include({ isLater: true })
    expect(seen(first, old, false)).to.include({ number: 0, hasLeader: false })
    for (const same of [old, first]) expect(seen(same, same)).to.equal(undefined)
    expect(readRival({}, first.tree), 'a node without a state').to.equal(undefined)
  })

  it('stops a member only when the chain names another generation', () => {
    const old = after(...joins)
    const judged = ({ tree }, generation, isLeader = false) => {
      const operators = [
        { cell: 'home', members: [new Uint8Array(32)], generation, weight: 1 },
        { cell: 'other', members: [], generation: 9, weight: 1 },
      ]
      return successorOf({ cell: 'home', tree, operators, isLeader })?.number
    }
    const next = nextGeneration(old, start(B))
    expect([judged(old, 0), judged(old, 1)]).to.deep.equal([undefined, 1])
    expect([judged(next, 0, true), judged(next, 1), judged(next, 1, true)]).to.deep.equal([undefined, undefined, 1])
  })

  describe('on disk', () => {
    let root: string
    let stopped: StoppedCell
    const begin = () =>
      startGeneration({
        ...stopped,
        tree: after(...joins).tree,
        origin: { cell: 'home', founders: [] },
        lookout: 'diagnosed',
        cause: 'recover',
      })
    const stored = async () => {
      const { state, close } = (await openSurvived(stopped))!
      const number = generationOf(state.tree)?.number
      await close()
      return number
    }
    beforeEach(async () => {
      root = await mkdtemp(join(tmpdir(), 'k-generation-'))
      stopped = { directory: join(root, 'cell'), owner: { meshId: 'mesh', peerId: B, cell: 'home' } } as StoppedCell
    })
    afterEach(() => rm(root, { recursive: true, force: true }))

    inFull.it('is numbered above one that the node has heard of, and keeps the previous stores', async () => {
      expect(await begin()).to.include({ number: 1, kept: undefined })
      await noteSuperseded(stopped.directory, { number: 4, source: 'a thief' })
      const { kept } = await begin()
      expect(await stored()).to.equal(5)
      expect(existsSync(join(kept!, 'log'))).to.equal(true)
    })

    inFull.it(
      'is the old one after a crash before the commit, and the new one after a crash at any later step',
      async () => {
        const { directory } = stopped
        await begin()
        await noteSuperseded(directory, { number: 1, source: 'b' })
        const { kept } = await begin()
        await rename(directory, join(root, 'second'))
        for (const [draft, hasOld, number] of [
          ['new', true, 1],
          ['ready', true, 2],
          ['ready', false, 2],
        ] as const) {
          await rm(directory, { recursive: true, force: true })
          if (hasOld) await cp(kept!, directory, { recursive: true })
          await cp(join(root, 'second'), `${directory}.${draft}`, { recursive: true })
          await finishSwap(directory)
          expect(await stored()).to.equal(number)
        }
      },
    )
  })
})
