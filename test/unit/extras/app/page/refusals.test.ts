import { expect } from 'chai'
import { sentence } from '../../../../../node/extras/app/page/browser/problem.ts'
import { inPageWords } from '../../../../../node/extras/app/page/browser/refusals.ts'

describe('a refusal on the page', () => {
  it('keeps the flags of any command, and drops the advice about other flags', () => {
    const command = 'run `npm install --prefix engines --ignore-scripts x`'
    const told = inPageWords({ code: 'E_INTERNAL', message: command, hint: `${command}; or give \`--force\`` })
    expect(told).to.deep.equal({ message: command, hint: command })
  })

  it('keeps the case of a name that begins it', () => {
    expect(['nas may have a copy', 'the disk is full'].map(sentence)).to.deep.equal([
      'nas may have a copy.',
      'The disk is full.',
    ])
  })

  it('keeps the case of an id that begins it', () => {
    expect(['bafy6i is private', 'it is private'].map(sentence)).to.deep.equal(['bafy6i is private.', 'It is private.'])
  })
})
