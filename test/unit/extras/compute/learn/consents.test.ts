import { expect } from 'chai'
import {
  applyEntry,
  CORE_COMMANDS,
  createCommandTable,
  initialState,
  requestOf,
} from '../../../../../consensus/cell-state/index.ts'
import {
  budgets,
  budgetSet,
  COMMANDS,
  consents,
  planForget,
  planJoin,
  planRefund,
} from '../../../../../node/extras/compute/learn/commands.ts'
import { makeRoomForConsent } from '../../../../../node/extras/compute/learn/consent-room.ts'
import { Commands } from '../../../../../node/mesh/cell/commands.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'

const TABLE = createCommandTable([...CORE_COMMANDS, ...COMMANDS])
const KEY = 'ab'.repeat(32)
const PRICE = { epsilon: 1, delta: 1 }

async function open() {
  let state = initialState()
  const log = {
    applied: 0,
    async read() {},
    async propose(_id, data) {
      const outcome = applyEntry(state, { index: ++log.applied, term: 1, kind: 'normal', data }, undefined, TABLE)
      state = outcome.state
      return outcome
    },
  }
  const commands = new Commands(log, () => {}, TABLE, { now: () => 1_800_000_000_000, require: async () => {} })
  const send = (definition, fields) => commands.submit(requestOf(definition, fields))
  await send(budgetSet, { data: 'rows', limit: null, generation: '' })
  return {
    get tree() {
      return state.tree
    },
    submit: (request) => commands.submit(request),
    budget: () => budgets.get(state.tree, 'rows'),
    forget: (plan) => send(planForget, { plans: [plan] }),
    join: (plan, price) => send(planJoin, { plan, data: 'rows', key: KEY, price, generation: '' }),
    refund: (plan, price) => send(planRefund, { plan, key: KEY, price, generation: '' }),
  }
}

describe('the consents of a cell', () => {
  it('make room by forgetting the plans that are over, and keep their charges', async () => {
    const cell = await open()
    const room = (isCurrent, through = cell) => makeRoomForConsent(through, isCurrent, 4).catch(({ code }) => code)
    for (const plan of ['a', 'b', 'c', 'd']) await cell.join(plan, PRICE)
    const cutOff = { tree: cell.tree, submit: () => Promise.reject(new CodedError('E_NO_QUORUM', 'away')) }
    expect([await room(() => true), await room(() => false, cutOff)]).to.eql(['E_FEATURE_FULL', 'E_NO_QUORUM'])
    expect(await room((plan) => plan === 'c')).to.equal(undefined)
    await cell.refund('a', PRICE)
    expect([[...consents.keys(cell.tree)], cell.budget().spent.epsilon]).to.eql([['c'], 4])
  })

  it('remember that a forgotten plan has exposed the rows', async () => {
    const cell = await open()
    await cell.join('first', null)
    await cell.forget('first')
    await cell.join('second', null)
    await cell.refund('second', null)
    expect(cell.budget().isExposed).to.equal(true)
  })
})
