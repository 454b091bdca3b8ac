import { expect } from 'chai'
import { checkExpiry } from '../../../../../node/extras/state/tokens/expiry.ts'

const day = (n) => new Date(n * 86_400_000).toISOString()
const token = (from, to, more = {}) => ({
  subject: 'kube',
  state: 'valid',
  created: day(from),
  expires: day(to),
  renewUntil: null,
  days: to - from,
  ...more,
})
const warnings = (today, ...rows) =>
  checkExpiry(rows, Date.parse(day(today)), ({ days }) => days * 86_400_000).map(({ message }) => message)

describe('doctor’s check of token expiry', () => {
  it('warns in the last tenth of a long lifetime', () => {
    expect(warnings(320, token(0, 365))).to.deep.equal([])
    expect(warnings(330, token(0, 365))).to.deep.equal(['these tokens expire soon: kube on 1971-01-01'])
  })

  it('warns before the renewals end, and if nobody renews a long-lived token', () => {
    for (const row of [token(0, 331, { renewUntil: day(365), days: 1 }), token(0, 365, { renewUntil: day(700) })])
      expect(warnings(330, row)).to.deep.equal(['these tokens expire soon: kube on 1971-01-01'])
  })

  it('ignores tokens that are short-lived, renewable, revoked or already replaced', () => {
    const cases = [
      [token(350, 365)],
      [token(0, 365, { renewUntil: day(700), days: 1 })],
      [token(0, 365, { state: 'revoked' })],
      [token(340, 705), token(0, 365)],
    ]
    for (const rows of cases) expect(warnings(364.5, ...rows)).to.deep.equal([])
  })
})
