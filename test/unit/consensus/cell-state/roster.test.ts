import { encode } from '@ipld/dag-cbor'
import { expect } from 'chai'
import { Draft } from '../../../../consensus/cell-state/draft.ts'
import {
  grantees,
  hasRoster,
  isRosterWhole,
  labelsOf,
  memberGrant,
  memberSleeps,
  neededVersion,
  nextGeneration,
  root,
  roster,
  rosterDerive,
  rosterEntry,
  stateOf,
  takeOver,
} from '../../../../consensus/cell-state/index.ts'
import { cidText } from '../../../../consensus/light/text.ts'
import { proveMember } from '../../../../node/mesh/cell/members/member-proof.ts'
import { answerRoster, readAnswer } from '../../../../node/mesh/membership/roster/roster-queries.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { bytes, peer, Replica } from './cell.ts'

const [A, B, C, D] = ['a', 'b', 'c', 'd'].map(peer)
const ORIGIN = { cell: 'home', founders: [{ peerId: A, name: 'a', role: 'full' }] }

class Cell extends Replica {
  #time = 1000

  /** The founder and two more voters. */
  constructor() {
    super()
    for (const peerId of [B, C]) this.certify(peerId)
    for (const peerId of [A, B, C]) this.do({ type: 'member-join', peerId, incarnation: bytes(1) })
    this.configure({ voters: [1, 2, 3] })
    for (const raftId of [2, 3]) this.do({ type: 'member-promoted', raftId })
  }

  do(body) {
    return this.run(body, ++this.#time)
  }

  edit(definition, fields) {
    const draft = new Draft(this.tree, this.state.applied.index, this.state.applied.time)
    definition.apply(draft, fields)
    this.state = stateOf(draft.tree)
  }

  certify(subject, facts = {}, issuer = A) {
    const certificate = encode({ name: subject, cell: 'home', role: 'full', rights: [], issued: this.#time, ...facts })
    const nonce = Uint8Array.from(Buffer.from(String(this.#time).padStart(16)))
    const ticket = { issuer, nonce, uses: 1, expires: 1e9 }
    return this.do({ type: 'certificate-issue', ticket, subject, issuer, certificate, name: subject })
  }

  derive = () => this.edit(rosterDerive, ORIGIN)
  leave = (peerId) => this.do({ type: 'member-remove', peerId, reason: 'left' })
  revoke = (peerId) => this.do({ type: 'certificate-revoke', peerId, by: C, reason: 'lost' })
  entryOf = (peerId) => rosterEntry(this.tree, ORIGIN, peerId)
  rights = () => [B, C].map((peerId) => this.entryOf(peerId).rights.join(' '))
}

describe('the roster of a cell', () => {
  it('has the same entries whether it is stored from the start, stored later or derived', () => {
    const [first, later, never] = [new Cell(), new Cell(), new Cell()]
    first.derive()
    for (const cell of [first, later, never]) {
      cell.certify(D, { role: 'light' })
      cell.certify(peer('other'), { cell: 'other' })
      cell.edit(memberGrant, { peerId: B, by: A })
      cell.edit(memberSleeps, { peerId: C, on: true })
      cell.leave(C)
    }
    later.derive()
    const entries = [...roster(never.tree, ORIGIN)]
    expect(entries.map(({ status, sleeps }) => [status, sleeps])).to.deep.equal([
      ['active', false],
      ['active', false],
      ['left', true],
      ['active', false],
    ])
    for (const { tree } of [first, later]) expect([...roster(tree, ORIGIN)]).to.deep.equal(entries)
    expect([first, never].map(({ tree }) => neededVersion(tree))).to.deep.equal([8, 7])
  })

  inFull.it('is derived in several commands if the cell has many certificates', () => {
    const cell = new Cell()
    for (let n = 0; n < 520; n++) cell.certify(peer(`n${n.toString(8).replaceAll('0', '9')}n`), { role: 'light' })
    cell.derive()
    expect(isRosterWhole(cell.tree)).to.equal(false)
    cell.derive()
    expect(isRosterWhole(cell.tree)).to.equal(true)
    expect([...roster(cell.tree, { cell: 'home', founders: [] })]).to.have.length(523)
  })

  it('passes the last rights on with each departure, and none with a revocation', () => {
    const cell = new Cell()
    cell.derive()
    cell.leave(A)
    expect(cell.rights()).to.deep.equal(['issue found', ''])
    cell.leave(B)
    expect(grantees(cell.tree)).to.have.members([B, C])
    expect(cell.entryOf(C).rights).to.deep.equal(['issue', 'found'])
    const other = new Cell()
    other.derive()
    other.revoke(A)
    expect(other.rights()).to.deep.equal(['', ''])
  })

  it('heals a cell whose founder left under an earlier release, and was revoked afterwards', () => {
    const cell = new Cell()
    cell.leave(A)
    cell.revoke(A)
    expect(cell.rights()).to.deep.equal(['', ''])
    cell.derive()
    expect(cell.rights()).to.deep.equal(['issue found', ''])
  })

  it('lets a node that has left join only with a new certificate, and keeps that of a revoked one', () => {
    const cell = new Cell()
    cell.derive()
    cell.leave(B)
    const join = () => cell.do({ type: 'member-join', peerId: B, incarnation: bytes(2) })
    expect(join().code).to.equal('E_MEMBER_LEFT')
    const { certificate } = cell.certify(B)
    expect(join().ok).to.equal(true)
    cell.revoke(B)
    expect(cell.entryOf(B)).to.deep.include({ status: 'revoked', certificate })
  })

  it('proves an entry by the attested root while it is current, but not to an outsider by a path through the state', async () => {
    const cell = new Cell()
    cell.derive()
    const attested = { tree: cell.tree }
    const { bytes: top } = root(attested.tree)
    const ask = (isOutsider) => {
      const membership = { verifier: { roster: { hasState: true, entry: cell.entryOf } } }
      const rows = answerRoster(
        { membership, operations: { cell: { proveMember: (...asked) => proveMember({ attested }, ...asked) } } },
        { peer: A, root: cidText(top) },
        { peer: D, isOutsider },
      )
      return readAnswer(rows, [A], top).then(({ entries, isProven }) => [entries.get(A).status, isProven])
    }
    expect(await ask(false)).to.deep.equal(['active', true])
    expect(await ask(true)).to.deep.equal(['active', false])
    cell.leave(A)
    expect(await ask(false)).to.deep.equal(['left', false])
  })

  it('keeps entries and labels in a new generation, but not in a new mesh', () => {
    const cell = new Cell()
    cell.derive()
    cell.do({ type: 'label-set', peerId: C, key: 'domain', value: 'attic' })
    const { tree } = nextGeneration(cell.state, {
      by: B,
      cause: 'recover',
      time: 1,
      id: bytes(3),
      incarnation: bytes(4),
    })
    expect(rosterEntry(tree, ORIGIN, C)).to.deep.equal(cell.entryOf(C))
    expect([...labelsOf(tree, C)]).to.deep.equal([{ key: 'domain', value: 'attic' }])
    expect(hasRoster(takeOver(tree, { peerId: D, isNewMesh: true }, () => {}))).to.equal(false)
  })
})
