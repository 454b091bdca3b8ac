import { expect } from 'chai'
import { omegaText, rhythmText } from '../../../../node/base/cli/rhythm-text.ts'

describe('the text of a rhythm', () => {
  it('is what people say: hertz for the mains, a count for a pulse, and a cycle for a day', () => {
    const texts = [49.98, 50.000_12, 1.2, 0.1, 1 / 30, 1 / 900, 0.000_011_624_5, 1 / 86_400, 1 / 604_800, 0].map((hz) =>
      rhythmText(hz),
    )
    expect(texts).to.deep.equal([
      '49.98 Hz',
      '50.0001 Hz',
      '72 a minute',
      '6 a minute',
      'a cycle of 30 s',
      'a cycle of 15 min',
      'a cycle of 23.9 h',
      'a cycle of 24 h',
      'a cycle of 7 days',
      '0 Hz',
    ])
  })

  it('shows no rad/s for the ω of a report', () => {
    expect([omegaText(314.159_265_359), omegaText(2)]).to.deep.equal(['50 Hz', '19.1 a minute'])
  })
})
