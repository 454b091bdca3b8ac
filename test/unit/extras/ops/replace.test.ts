import { encode } from '@ipld/dag-cbor'
import { expect } from 'chai'
import { Draft } from '../../../../consensus/cell-state/draft.ts'
import {
  isDraining,
  isOver,
  labelsOf,
  memberOf,
  memberSleeps,
  replacedBy,
  replacements,
  rosterDerive,
  rosterEntry,
  seniorityOf,
  sleeps,
  stateOf,
  successorEnd,
  successorInherit,
  successorInvite,
  successorPromote,
  successorUpdate,
} from '../../../../consensus/cell-state/index.ts'
import { listHalfRemoved } from '../../../../node/mesh/cell/members/unfinished.ts'
import { heirsOfVotes } from '../../../../node/mesh/cell/members/voter-limit.ts'
import {
  checkedAt,
  findPromotionObstacle,
  isLostWith,
  obstacleOf,
  sortFolders,
} from '../../../../node/extras/ops/replace/decisions.ts'
import { bytes, peer, Replica } from '../../consensus/cell-state/cell.ts'

const [OLD, B, NEW] = ['a', 'b', 'c'].map(peer)
const ORIGIN = { cell: 'home', founders: [{ peerId: OLD, name: 'a', role: 'full' }] }
const NAMED = { old: OLD, nonce: bytes(7) }
const EXPIRES = 5000

/** The founder and one more voter, which has invited the founder's successor. */
class Cell extends Replica {
  constructor() {
    super()
    this.redeem(B, bytes(1))
    for (const peerId of [OLD, B]) this.join(peerId)
    this.configure({ voters: [1, 2] })
    this.run({ type: 'member-promoted', raftId: 2 })
    this.edit(rosterDerive, ORIGIN)
    this.invite(NAMED)
  }

  edit(definition, fields) {
    const draft = new Draft(this.tree, this.state.applied.index, this.state.applied.time)
    draft.room = definition.grows
    const result = definition.apply(draft, fields)
    this.state = stateOf(draft.tree)
    return result
  }

  redeem(subject, nonce = NAMED.nonce) {
    const certificate = encode({ name: subject, cell: 'home', role: 'full', rights: subject === B ? ['issue'] : [] })
    const ticket = { issuer: B, nonce, uses: 1, expires: EXPIRES }
    return this.run({ type: 'certificate-issue', ticket, subject, issuer: B, certificate, name: subject })
  }

  invite = (named) => this.edit(successorInvite, { expires: EXPIRES, by: B, acceptsLoss: false, ...named })
  join = (peerId) => this.run({ type: 'member-join', peerId, incarnation: bytes(1) })
  label = (peerId, key, value) => this.run({ type: 'label-set', peerId, key, value })
  revoke = (peerId, reason) => this.run({ type: 'certificate-revoke', peerId, by: NEW, reason })
  isOver = (time = 0, change = {}) => isOver(this.tree, OLD, { ...replacements.get(this.tree, OLD), ...change }, time)

  inherit() {
    this.redeem(NEW)
    this.join(NEW)
    return this.edit(successorInherit, NAMED)
  }
}

describe('the agreed state of a replacement', () => {
  it('gives the redeemer of the ticket the rights, the labels that it lacks, the rank and room for a vote', () => {
    const cell = new Cell()
    cell.label(OLD, 'rack', 'r1')
    cell.label(OLD, 'domain', 'attic')
    cell.redeem(NEW)
    expect(cell.edit(successorInherit, NAMED).code).to.equal('E_MEMBER_UNKNOWN')
    cell.join(NEW)
    cell.label(NEW, 'domain', 'cellar')
    cell.edit(successorUpdate, { ...NAMED, change: { isAgreed: true } })
    expect(cell.edit(successorInherit, NAMED)).to.deep.equal({ ok: true, value: 1 })
    expect(rosterEntry(cell.tree, ORIGIN, NEW).rights).to.deep.equal(['issue', 'found'])
    expect([...labelsOf(cell.tree, NEW)].map(({ value }) => value)).to.deep.equal(['cellar', 'r1'])
    expect([OLD, NEW, B].map((one) => seniorityOf(cell.tree, memberOf(cell.tree, one)))).to.deep.equal([1, 1.5, 2])
    expect(heirsOfVotes(cell.tree)).to.deep.equal([3])
  })

  it('gives a right that the issuer lacks only with consent, or with the revocation of a member that is lost', () => {
    const rightsAfter = (change, reason?: string) => {
      const cell = new Cell()
      cell.edit(successorUpdate, { ...NAMED, change })
      cell.inherit()
      if (reason !== undefined) cell.revoke(OLD, reason)
      cell.edit(successorEnd, NAMED)
      return rosterEntry(cell.tree, ORIGIN, NEW).rights.join()
    }
    expect(rightsAfter({}, replacedBy(NEW))).to.equal('issue')
    expect(rightsAfter({ acceptsLoss: true })).to.equal('issue')
    expect(rightsAfter({ acceptsLoss: true }, 'stolen')).to.equal('issue')
    expect(rightsAfter({ acceptsLoss: true }, replacedBy(NEW))).to.equal('issue,found')
    expect(rightsAfter({ isAgreed: true })).to.equal('issue,found')
  })

  it('lets a member that was taken for lost return, until its successor has asked for the last hand-over', () => {
    const acceptsLossAfter = (requests: number) => {
      const cell = new Cell()
      cell.edit(successorUpdate, { ...NAMED, change: { acceptsLoss: true } })
      cell.inherit()
      if (requests > 1) cell.edit(successorInherit, NAMED)
      cell.edit(successorUpdate, { ...NAMED, change: { acceptsLoss: false } })
      return replacements.get(cell.tree, OLD).acceptsLoss
    }
    expect([1, 2].map(acceptsLossAfter)).to.deep.equal([false, true])
  })

  it('has one successor: a new ticket voids the earlier one, and none follows a redemption', () => {
    const cell = new Cell()
    expect(cell.invite({ old: OLD, nonce: bytes(8) }).ok).to.equal(true)
    expect(cell.redeem(NEW).code).to.equal('E_TICKET_USED')
    cell.redeem(NEW, bytes(8))
    cell.join(NEW)
    for (const old of [OLD, NEW]) expect(cell.invite({ old, nonce: bytes(9) }).code).to.equal('E_REPLACEMENT_BEGUN')
  })

  it('ends with an unused ticket, with its generation, and with a revoked member, whose rights go to nobody', () => {
    const cell = new Cell()
    expect([cell.isOver(), cell.isOver(EXPIRES), cell.isOver(0, { generation: 1 })]).to.deep.equal([false, true, true])
    cell.revoke(OLD, 'stolen')
    expect(cell.inherit().code).to.equal('E_REPLACEMENT_UNKNOWN')
    expect(rosterEntry(cell.tree, ORIGIN, NEW).rights).to.deep.equal([])
  })

  it('outlasts an issuer that is replaced, but not one that is removed', () => {
    const ended = [replacedBy(peer('d')), 'stolen'].map((reason) => {
      const cell = new Cell()
      cell.inherit()
      cell.revoke(B, reason)
      return cell.isOver(EXPIRES)
    })
    expect(ended).to.deep.equal([false, true])
  })

  it('promotes a successor and drains the old member in one step, but not after a cancellation', () => {
    const after = (prepare) => {
      const cell = new Cell()
      cell.inherit()
      cell.edit(memberSleeps, { peerId: NEW, on: true })
      prepare(cell)
      cell.edit(successorPromote, NAMED)
      return [sleeps(cell.tree, NEW), isDraining(cell.tree, OLD)]
    }
    expect(after(() => undefined)).to.deep.equal([false, true])
    expect(after((cell) => cell.edit(successorEnd, NAMED))).to.deep.equal([true, false])
    expect(after((cell) => cell.edit(memberSleeps, { peerId: OLD, on: true }))).to.deep.equal([true, true])
  })

  it('leaves an unfinished removal if it ends between the removal and the revocation', () => {
    const cell = new Cell()
    cell.inherit()
    cell.run({ type: 'member-remove', peerId: OLD, reason: replacedBy(NEW) })
    expect(listHalfRemoved(cell.tree)).to.deep.equal([])
    cell.edit(successorEnd, NAMED)
    expect(listHalfRemoved(cell.tree)).to.deep.equal([OLD])
    cell.revoke(OLD, 'lost')
    expect(listHalfRemoved(cell.tree)).to.deep.equal([])
  })

  it('stops draining the old member when it is cancelled', () => {
    const cell = new Cell()
    cell.inherit()
    cell.run({ type: 'member-drain', peerId: OLD, on: true })
    cell.edit(successorEnd, NAMED)
    expect([isDraining(cell.tree, OLD), replacements.use(cell.tree).keys]).to.deep.equal([false, 0])
  })
})

describe('the decisions of a replacement', () => {
  const whole = { votes: true, signs: true, hasSecret: true }
  const obstacle = (successor, rest = {}) =>
    obstacleOf({ name: 'desk', old: whole, successor: { ...whole, ...successor }, isRunning: true, ...rest })

  it('keep a running member until its successor votes, signs and has the secret', () => {
    expect(obstacle({})).to.equal(undefined)
    expect(obstacle({ votes: false })).to.include('vote')
    expect(obstacle({ signs: false })).to.include('chain')
    expect(obstacle({ hasSecret: false })).to.include('secret')
    const sleeper = { ...whole, votes: false, signs: false }
    expect(obstacle(sleeper, { old: sleeper })).to.equal(undefined)
  })

  it('promote no successor that would then wait for a halted chain, unless the old member is lost', () => {
    const halted = { name: 'desk', old: whole, successor: { hasSecret: true }, isRunning: true, followsChain: false }
    expect(findPromotionObstacle(halted)).to.include('halted')
    expect(findPromotionObstacle({ ...halted, followsChain: true })).to.equal(undefined)
    expect(findPromotionObstacle({ ...halted, isRunning: false, acceptsLoss: true })).to.equal(undefined)
  })

  it('give up a silent member only with consent, and then do not wait for the chain', () => {
    expect(obstacle({}, { isRunning: false })).to.include('kairos member replace desk')
    expect(obstacle({ signs: false }, { isRunning: false, acceptsLoss: true })).to.equal(undefined)
  })

  it('check the successor’s copies, and other copies of what the old member holds or has added', () => {
    const at = (allocations, owner = B) => checkedAt({ allocations, owner }, { old: OLD, successor: NEW })
    expect([at([B, NEW]), at([OLD, B]), at([B], OLD), at([B])]).to.deep.equal([[NEW], [B], [B], []])
  })

  it('count a pin as lost unless another member has it whole', () => {
    const isLost = (status) =>
      isLostWith(OLD, {
        copies: [
          { peerId: OLD, status: 'pinned' },
          { peerId: B, status },
        ],
      })
    expect(['pinned', 'pinning', 'cluster_error'].map(isLost)).to.deep.equal([false, true, true])
  })

  it('tell the folders that are lost from those that another owner can share', () => {
    const folders = Object.entries({ own: [OLD], both: [OLD, B], other: [B] }).map(([id, owners]) => ({ id, owners }))
    expect(sortFolders(folders, OLD, true)).to.deep.equal({ lost: [], unshared: ['other'] })
    expect(sortFolders(folders, OLD, false)).to.deep.equal({ lost: ['own'], unshared: ['both', 'other'] })
  })
})
