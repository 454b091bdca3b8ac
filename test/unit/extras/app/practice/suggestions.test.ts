import { expect } from 'chai'
import { rankGlyphs } from '../../../../../node/extras/app/practice/suggestions/rank.ts'

const glyphs = Object.entries({ Box: 'focus', Triangle: 'focus', Night: 'sleep', Tide: 'constructor' }).map(
  ([name, harmony]) => ({ cid: name, name, harmony, symbol: '', breath: '', version: '1' }),
)
const hit = (cid: string, score: number) => ({ cid, score, matched: ['text'], snippet: 'It Falls.', marks: [[3, 8]] })
const ranked = (text: string, hits = [], sessions = []) => rankGlyphs({ text, glyphs, hits, sessions })
const names = (...given: Parameters<typeof ranked>) => ranked(...given).map(({ name }) => name)

describe('suggestions of glyphs', () => {
  it('put the harmony that a wish names above a word that happens to match, and say why', () => {
    expect(
      ranked('I cannot fall ASLEEP', [hit('Tide', 0.9)]).map(({ name, reasons }) => [name, ...reasons]),
    ).to.deep.equal([
      ['Night', 'Its author filed it under "sleep", and you wrote "asleep".'],
      ['Tide', 'Its text has "falls".'],
    ])
    expect(names('I cannot fall asleep', [hit('Tide', 1)])[0]).to.equal('Night')
    expect(names('I need to concentrate', [hit('Night', 1)])).to.deep.equal(['Box', 'Triangle', 'Night'])
  })

  it('let kept sessions decide between glyphs that fit, or when none fits', () => {
    const sessions = [0.9, 0.7, undefined].map((coherence) => ({ glyph: 'Triangle', coherence }))
    sessions.push({ glyph: 'Tide', coherence: undefined })
    expect(names('focus', [], sessions)).to.deep.equal(['Triangle', 'Box'])
    expect(names('', [], sessions)).to.deep.equal(['Triangle', 'Tide'])
    expect(ranked('xyzzy', [], sessions)[0].reasons).to.deep.equal([
      'This node keeps 3 sessions of it, with a mean coherence of 0.80.',
    ])
    expect(names('xyzzy')).to.deep.equal([])
  })
})
