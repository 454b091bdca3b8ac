import { expect } from 'chai'
import { checkChain } from '../../../node/mesh/chain/checks.ts'
import type { Parts } from '../../../node/base/host/node-context.ts'
import type { ChainSummary, ValidatorsDocument } from '../../../node/app/start/operations.ts'
import { ALPHA_1, ALPHA_2, ALPHA_3, fakeParts } from '../../helpers/cell/fake-cell.ts'
import { fakeChain, MESH_STATE } from '../../helpers/chain/fake-mesh.ts'
import { CHAIN, VALIDATORS } from '../../helpers/chain/fake-chain-operations.ts'

const NOW = Date.parse('2026-01-01T00:00:01.000Z')
const DAY_MS = 86_400_000
/** Of the genesis. */
const CREATED = NOW - DAY_MS
const WELL: ChainSummary = { ...CHAIN, counters: { ...CHAIN.counters, evidence: 0 } }

/** Three validators, the first this node; `away` are not connected. */
function set(...away: string[]): ValidatorsDocument {
  const member = (peerId: string, name: string) => ({
    peerId,
    name,
    isValidator: true,
    power: 2,
    isSelf: peerId === ALPHA_1,
    isConnected: peerId !== ALPHA_1 && !away.includes(name),
  })
  const members = [member(ALPHA_1, 'alpha-1'), member(ALPHA_2, 'alpha-2'), member(ALPHA_3, 'alpha-3')]
  return { ...VALIDATORS, operators: [{ ...VALIDATORS.operators[0]!, members }] }
}

describe('doctor on the chain', () => {
  const checked = (summary: Partial<ChainSummary> = {}, who = set(), { now = NOW, created = CREATED } = {}) => {
    const { parts } = fakeParts(undefined)
    const chain = fakeChain({ chain: { ...WELL, ...summary }, validators: async () => who })
    const membership = { ...parts.membership, genesis: { created } }
    return checkChain({ chain, membership } as unknown as Parts, now)
  }
  const found = async (check: string, ...state: Parameters<typeof checked>) =>
    (await checked(...state)).find((finding) => finding.check === check)!

  it('finds nothing where it is well', async () => {
    const findings = await checked()
    expect(findings.filter(({ ok, remedy }) => !ok || remedy !== undefined)).to.deep.equal([])
    expect(findings[0]?.message).to.equal('at epoch 1234, final after 52 ms')
  })

  const problem = { code: 'E_MESH_WAL_DAMAGED', message: 'its log is damaged', hint: 'wait' }
  const later = { now: NOW + 120_000 }
  const BAD: [what: string, check: string, state: Parameters<typeof checked>, message: RegExp, remedy: RegExp][] = [
    ['a problem', 'chain', [{ problem }], /its log is damaged \(E_MESH_WAL_DAMAGED\)/, /^wait$/],
    ['that it lags', 'chain', [{ behind: 500 }], /500 behind/, /catches up/],
    ['no quorum', 'chain quorum', [{}, set('alpha-2', 'alpha-3')], /alpha-2, alpha-3 .*66 %/, /start validators/],
    ['a third that is away', 'chain quorum', [{}, set('alpha-2')], /no quorum .*33 %/, /start validators/],
    ['a clock behind', 'chain clock', [{}, set(), { now: NOW - 60_000 }], /59 s behind/, /NTP/],
    ['a clock ahead, or silence', 'chain clock', [{}, set(), later], /121 s old .* ahead, or/, /NTP.*validators/],
    [
      'its own key permanently removed',
      'chain key',
      [{}, { ...set(), out: [ALPHA_1] }],
      /permanently removed/,
      /new ticket/,
    ],
    [
      'its own key revoked',
      'chain key',
      [{}, { ...set(), revoked: [{ peerId: ALPHA_1, cell: 'alpha', height: 9 }] }],
      /revoked by cell alpha in epoch 9/,
      /new ticket/,
    ],
    ['traps', 'chain engine', [{ counters: { ...WELL.counters, traps: 2 } }], /trapped 2 times/, /--bundle/],
  ]
  for (const [what, check, state, message, remedy] of BAD)
    it(`finds ${what}, with a remedy`, async () => {
      const finding = await found(check, ...state)
      expect(finding.ok, finding.message).to.equal(false)
      expect(finding.message).to.match(message)
      expect(finding.remedy).to.match(remedy)
    })

  it('does not blame a clock while nothing becomes final for another reason', async () => {
    for (const chain of [{ problem }, { behind: 500 }])
      expect((await found('chain clock', chain, set(), later)).ok).to.equal(true)
  })

  it('leaves a chain that is far ahead to the finding `clock`', async () => {
    expect((await found('chain clock', {}, set(), { now: NOW - DAY_MS })).ok).to.equal(true)
  })

  it('leaves a follower alone that is connected to no validator', async () => {
    expect((await found('chain quorum', { role: 'follower' }, set('alpha-2', 'alpha-3'))).ok).to.equal(true)
  })

  it('does not say that no validator is offline while a follower waits for them', async () => {
    const waiting = { role: 'follower', problem: { ...problem, code: 'E_MESH_NO_QUORUM' } } as const
    expect(await found('chain quorum', waiting, set('alpha-2', 'alpha-3'))).to.equal(undefined)
  })

  it('warns of fewer operators than tolerate a liar, of a silent validator, of what was refused, and of evidence', async () => {
    const four = { ...set('alpha-2'), total: 24 }
    const warnings = [
      await found('chain operators', { operators: 3, toleratedFaults: 0 }),
      await found('chain quorum', {}, four),
      await found('chain messages', { counters: { ...WELL.counters, rounds: 5, refusedMessages: 151 } }),
      await found('chain messages', { counters: { ...WELL.counters, evidence: 1 } }),
    ]
    for (const { ok, message, remedy } of warnings)
      expect([ok, remedy === undefined], message).to.deep.equal([true, false])
    expect(warnings[0]?.message).to.equal('3 operators; the mesh tolerates no Byzantine operator')
  })

  it('asks for a checkpoint only while epochs are unconfirmed, however old the genesis is', async () => {
    const old = { created: NOW - MESH_STATE.policy.trustingMs - 1 }
    expect((await found('chain trust', {}, set(), old)).remedy).to.equal(undefined)
    const withConfidence = async (confidence: 'unconfirmed' | 'contradicted') => {
      const chain = fakeChain({ trust: { checkpoint: async () => undefined, confidence: async () => confidence } })
      const findings = await checkChain({ ...fakeParts(undefined).parts, chain } as unknown as Parts, NOW)
      return findings.find(({ check }) => check === 'chain trust')!
    }
    expect((await withConfidence('unconfirmed')).remedy).to.contain('kairos chain follow')
    expect((await withConfidence('contradicted')).ok).to.equal(false)
  })

  it('still says what is wrong when the validators cannot be read', async () => {
    const chain = fakeChain({ chain: { ...WELL, problem }, validators: () => Promise.reject(new Error('closed')) })
    const { parts } = fakeParts(undefined)
    const membership = { ...parts.membership, genesis: { created: CREATED } }
    const [first] = await checkChain({ chain, membership } as unknown as Parts, NOW)
    expect(first).to.include({ ok: false, remedy: 'wait' })
  })
})
