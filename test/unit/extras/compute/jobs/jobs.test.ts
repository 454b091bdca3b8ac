import { generateKeyPair } from '@libp2p/crypto/keys'
import { expect } from 'chai'
import {
  applyEntry,
  CORE_COMMANDS,
  createCommandTable,
  initialState,
  requestOf,
} from '../../../../../consensus/cell-state/index.ts'
import { Commands } from '../../../../../node/mesh/cell/commands.ts'
import {
  COMMANDS,
  jobAssign,
  jobCancel,
  jobReport,
  jobReportFrom,
  jobReportRandom,
  jobs,
  jobSubmit,
  MAX_SPEC_BYTES,
  runtimes,
} from '../../../../../node/extras/compute/jobs/commands.ts'
import { tally } from '../../../../../node/extras/compute/jobs/operators/tally.ts'
import { commitmentOf, faultOfVote, signVote } from '../../../../../node/extras/compute/jobs/operators/votes.ts'

const TABLE = createCommandTable([...CORE_COMMANDS, ...COMMANDS])
const NODE = '12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA'
const long = (length: number) => 'x'.repeat(length)
/** Every field is as long as it may be, so these tests also show that the largest record fits. */
const TERMS = {
  name: long(64),
  labels: Array(4).fill(long(96)),
  region: long(64),
  held: Array.from({ length: 8 }, () => [NODE, 33]),
  isIdle: false,
  timeLimitSeconds: 0.1,
  operators: 1,
  agree: 1,
}

function cell() {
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
  const job = () => jobs.get(state.tree, 'j')
  return {
    job,
    cancel: () => send(jobCancel, { job: 'j' }),
    submit: (rerun = false) => send(jobSubmit, { job: 'j', spec: new Uint8Array(MAX_SPEC_BYTES), terms: TERMS, rerun }),
    assign: async () => (await send(jobAssign, { moves: [['j', job().turn, NODE]] })) && job().turn,
    report: (turn, how, end) => send(jobReport, { job: 'j', turn, how, end }),
    reportFrom: (turn, result, runtime, command = jobReportFrom) =>
      send(command, { job: 'j', turn, how: 'final', end: { state: 'done', result }, runtime }),
    runtimes: () => runtimes.get(state.tree, 'j'),
  }
}

describe('the agreed state of a job', () => {
  const FAILED = {
    state: 'failed',
    cause: long(16),
    message: long(300),
    result: long(64),
    log: long(64),
    votes: long(64),
  }

  it('fails after three retries, and a yield is not one', async () => {
    const { submit, assign, report, job } = cell()
    await submit()
    for (const how of ['accident', 'yield', 'accident', 'accident']) await report(await assign(), how, FAILED)
    expect([job().retries, job().end]).to.deep.equal([3, undefined])
    await report(await assign(), 'accident', FAILED)
    expect(job().end).to.deep.equal(FAILED)
  })

  it('ignores a former node and a report after a cancellation', async () => {
    const { submit, assign, report, cancel, job } = cell()
    await submit()
    const former = await assign()
    await report(former, 'accident', FAILED)
    const turn = await assign()
    await report(former, 'final', FAILED)
    expect(job()).to.include({ isAssigned: true, turn })
    await cancel()
    await report(turn, 'final', { state: 'done', result: 'a' })
    expect(job().end).to.deep.equal({ state: 'cancelled' })
  })

  it('takes only the result of the current run of a random job, and disputes nothing', async () => {
    const { submit, assign, report, reportFrom, job } = cell()
    await submit()
    const former = await assign()
    await report(former, 'accident', FAILED)
    const turn = await assign()
    await reportFrom(former, 'a', 'runtime', jobReportRandom)
    await reportFrom(turn, 'b', 'runtime', jobReportRandom)
    for (const late of [former, turn]) await reportFrom(late, 'c', 'runtime', jobReportRandom)
    expect(job().end).to.deep.equal({ state: 'done', result: 'b' })
  })

  it('keeps the runtimes of the two results that it last compared', async () => {
    const { submit, assign, reportFrom, job, ...seen } = cell()
    for (const result of 'abc') {
      await submit(true)
      await reportFrom(await assign(), result, `ICU ${result}`)
    }
    await reportFrom(0, 'd', 'ICU d')
    expect(job().end.message).to.include('c and d')
    expect(seen.runtimes()).to.deep.equal([
      ['c', 'ICU c'],
      ['d', 'ICU d'],
    ])
  })

  for (const isRerun of [true, false])
    it(`is disputed when ${isRerun ? 'a second run' : 'a late report'} has another result`, async () => {
      const { submit, assign, report, job } = cell()
      await submit()
      await report(await assign(), 'final', { state: 'done', result: 'a' })
      await submit(isRerun)
      await report(isRerun ? await assign() : 0, 'final', { state: 'done', result: 'b' })
      expect(job().end.state).to.equal('disputed')
    })
})

describe('the votes of operators', () => {
  const ballots = (results: string) => [...results].map((result, at) => ({ cell: `c${at}`, result }))

  it('outvote a cell with another result, and name it', () => {
    const message = '2 operators agree: c1, c2; a different result came from c0'
    expect(tally(ballots('baa'), 2, [])).to.deep.equal({ state: 'done', result: 'a', message })
  })

  it('name their runtimes if those may explain a difference', () => {
    const mixed = ballots('ab').map((one, at) => ({ ...one, runtime: `ICU 7${at}` }))
    expect(tally(mixed, 2, []).message).to.equal('the operators disagree: c0 (ICU 70) against c1 (ICU 71)')
  })

  it('give no result without enough equal votes', () => {
    expect(tally(ballots('aab'), 3, []))
      .to.include({ state: 'disputed' })
      .and.not.have.property('result')
    expect(tally(ballots('a'), 2, ['c1: away'])).to.include({ state: 'failed' })
  })

  it('do not count if they are forged, replayed or changed after the commitment', async () => {
    const [key, stranger] = [await generateKeyPair('Ed25519'), await generateKeyPair('Ed25519')]
    const [vote, salt] = [{ mesh: 'm', job: 'j', cell: 'a', result: 'r' }, new Uint8Array(16)]
    const honest = { commitment: commitmentOf(vote, salt), salt, publicKey: key.publicKey.raw }
    const fault = (signature: Uint8Array, revealed = vote) => faultOfVote(revealed, { ...honest, signature })
    expect(fault(await signVote(key, vote))).to.equal(undefined)
    for (const forged of [await signVote(stranger, vote), new Uint8Array(64)])
      expect(fault(forged)).to.match(/signature/)
    for (const field of Object.keys(vote)) {
      const other = { ...vote, [field]: 'other' }
      expect(fault(await signVote(key, other)), field).to.match(/signature/)
      expect(fault(await signVote(key, other), other), field).to.match(/committed/)
    }
  })

  it('cannot be committed to with another cell’s commitment', () => {
    const [vote, salt] = [{ mesh: 'm', job: 'j', cell: 'a', result: 'r' }, new Uint8Array(16)]
    for (const key of Object.keys(vote))
      expect(commitmentOf({ ...vote, [key]: 'other' }, salt)).not.to.deep.equal(commitmentOf(vote, salt))
  })
})
