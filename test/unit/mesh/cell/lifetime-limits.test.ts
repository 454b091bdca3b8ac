import { expect } from 'chai'
import { Draft } from '../../../../consensus/cell-state/draft.ts'
import { grantIssue } from '../../../../consensus/cell-state/grants.ts'
import {
  CORE_COMMANDS,
  createCommandTable,
  memberGrantMore,
  requestOf,
  isGranted,
  MAX_GRANTS,
} from '../../../../consensus/cell-state/index.ts'
import { featureUseRecord, KEY } from '../../../../consensus/cell-state/records.ts'
import { get } from '../../../../consensus/cell-state/tree.ts'
import * as agreed from '../../../../node/mesh/cell/agreed.ts'
import { Commands } from '../../../../node/mesh/cell/commands.ts'
import { factsOf } from '../../../../node/mesh/chain/attestation-proposer.ts'
import { steadyClock } from '../../../../node/base/host/wall-clock.ts'
import { checkExpulsion, recordExpulsions } from '../../../../node/mesh/membership/roster/expulsions.ts'
import { answerIssuers } from '../../../../node/mesh/membership/issuer-queries.ts'
import * as schemas from '../../../../node/extras/state/schemas/commands.ts'
import { Registry } from '../../../../node/extras/state/schemas/registry.ts'
import * as tokens from '../../../../node/extras/state/tokens/commands.ts'
import { Ledger } from '../../../../node/extras/state/tokens/ledger.ts'
import { strictKeyFrom } from '../../../../protocols/admission/index.ts'
import { until } from '../../../helpers/until.ts'
import { bytes, Replica } from '../../consensus/cell-state/cell.ts'
import { identity } from '../../protocols/admission/fixtures.ts'
import { inFull } from '../../../helpers/in-full.ts'

const [ONE, TWO] = [(await identity()).id, (await identity()).id]
const now = () => 1_800_000_000_000

/** The real state machine with two members, on a log in memory. */
class Cell extends Replica {
  table = createCommandTable([...CORE_COMMANDS, ...agreed.COMMANDS, ...tokens.COMMANDS, ...schemas.COMMANDS])
  isLeader = true
  versions = new Set()
  #commands = new Commands(this, () => {}, this.table, {
    now,
    require: async (version) => void this.versions.add(version),
  })

  constructor() {
    super()
    for (const peerId of [ONE, TWO]) this.run({ type: 'member-join', peerId, incarnation: bytes(1) })
  }

  get applied() {
    return this.state.applied.index
  }

  read = async () => {}
  propose = async (_id, data) => this.apply(data)
  submit = (request) => this.#commands.submit(request)

  edit(change) {
    const draft = new Draft(this.tree, this.applied, 0)
    change(draft)
    this.state = { ...this.state, tree: draft.tree }
  }

  /** Makes a map count as if it had so many keys. */
  fill(name, keys) {
    this.edit((draft) => draft.set(KEY.featureUse(name), featureUseRecord, [keys, 100_000]))
  }
}

describe('a cell beyond its lifetime limits', () => {
  let cell: Cell
  let ledger: Ledger
  beforeEach(() => {
    cell = new Cell()
    ledger = new Ledger(
      { clock: steadyClock(now), membership: { self: { peerId: ONE } }, events: { publish() {} } },
      cell,
    )
  })
  const issue = (subject) => ledger.issue(subject, [{ action: 'kv.read', prefix: '' }], 86_400)
  const states = () => ledger.rows().map(({ subject, state }) => `${subject} ${state}`)

  it('grants the right to invite after 1000 grants, and tells peers of any grantee', async () => {
    cell.edit((draft) => {
      grantIssue(draft, ONE, ONE)
      for (let n = 1; n < MAX_GRANTS; n++) draft.tryWrite(`grant/former${n}`, get(draft.tree, `grant/${ONE}`))
    })
    await cell.submit(requestOf(memberGrantMore, { peerId: TWO, by: ONE }))
    expect(isGranted(cell.tree, TWO)).to.equal(true)
    const told = (params) => Array.fromAsync(answerIssuers({ cellState: cell }, params), ({ peerId }) => peerId)
    expect(await told({}))
      .to.have.length(MAX_GRANTS)
      .and.include(TWO)
      .but.not.include('former999')
    expect(await told({ wanted: 'former999,stranger' }))
      .to.include('former999')
      .but.not.include('stranger')
  })

  it('does not attest an expelled member again when the chain has forgotten it', async () => {
    const members = [ONE, TWO].map(strictKeyFrom)
    const state = {
      height: 9,
      out: [],
      revoked: [],
      policy: { maxValidators: 4 },
      operators: [{ cell: 'alpha', members }],
    }
    const chain = { state, onFinal: (listener) => listener(undefined, { out: [members[1]] }) }
    const node = { cellState: cell, chain, membership: { self: { peerId: TWO } } }
    expect(factsOf('alpha', cell.tree, state).members).to.have.length(2)
    recordExpulsions(node)
    await until(() => checkExpulsion(node).length === 1)
    expect(factsOf('alpha', cell.tree, state).members).to.deep.equal([members[0]])
  })

  it('gives the room of revoked tokens to new ones, except of those that an agent depends on', async () => {
    const [, { id }] = [await issue('old'), await issue('agent'), await issue('live')]
    ledger.retain(() => [`agent/${id}`])
    for (const subject of ['old', 'agent']) await ledger.revoke(subject)
    expect([...cell.versions]).to.deep.equal([5])
    cell.fill('tokens', tokens.MAX_TOKENS)
    await issue('new')
    expect(states()).to.deep.equal(['agent revoked', 'live valid', 'new valid'])
    expect(await issue('more').catch(({ code }) => code)).to.equal('E_FEATURE_FULL')
  })

  it('ends the tokens of a stolen member when the list of stolen members is full', async () => {
    await issue('thief')
    cell.fill('token-stolen', 4096)
    await ledger.endIssuedBy(ONE)
    expect(states()).to.deep.equal(['thief stolen'])
  })

  inFull.it('keeps the newest versions of a schema under their numbers', async () => {
    const registry = new Registry(cell)
    const add = (maximum) => registry.add({ name: 'age', schema: { type: 'number', maximum }, compatibility: 'none' })
    for (let n = 1; n <= schemas.MAX_VERSIONS + 2; n++) await add(n)
    expect(registry.row('age').version).to.equal(52)
    expect(registry.version('age', '3').expanded).to.include({ maximum: 3 })
    expect(() => registry.version('age', '2')).to.throw('no version 2')
    expect(schemas.parts.use(cell.tree).keys).to.equal(schemas.MAX_VERSIONS + 1)
    await registry.remove('age')
    await add(1)
    expect(registry.row('age').version).to.equal(1)
  })
})
