import { expect } from 'chai'
import { findingFacts } from '../../../node/extras/ops/watch/node-facts.ts'
import { reporting } from '../../../node/ops/status/checks.ts'

describe('the check of the reports of two operators', () => {
  function verdict({ sites = [], weightReporting = 0, signal = 'none' }) {
    const operators = ['a', 'b'].map((cell) => ({ cell, weight: 1, ...(sites.includes(cell) && { sites: [cell] }) }))
    const finding = reporting({
      pool: { global: () => ({ weightReporting }), rows: () => [], summaries: { cells: () => [] } },
      membership: {
        genesis: { operators },
        self: { role: 'full', cell: 'a' },
      },
      chain: { state: { operators } },
      coherence: { signal: { state: signal } },
    })
    return { ok: finding.ok, alerts: findingFacts([finding], 0).length, remedy: finding.remedy }
  }

  it('passes without an alert if nobody has the signal default', () => {
    expect(verdict({})).to.deep.equal({ ok: true, alerts: 0, remedy: undefined })
  })

  it('only gives advice if too few operators have the signal', () => {
    const { remedy, ...rest } = verdict({ sites: ['a'], weightReporting: 0.5 })
    expect(rest).to.deep.equal({ ok: true, alerts: 0 })
    expect(remedy).to.contain('signal.source at b')
  })

  it('only gives advice if the chain names no sites, and an operator has never reported', () => {
    const found = verdict({ signal: 'running', weightReporting: 0.5 })
    expect(found).to.include({ ok: true, alerts: 0 })
  })

  it('fails if an operator that has the signal is silent', () => {
    expect(verdict({ sites: ['a', 'b'], weightReporting: 0.5 })).to.include({ ok: false, alerts: 1 })
  })
})
