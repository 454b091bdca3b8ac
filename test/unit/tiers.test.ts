import { expect } from 'chai'
import { readFileSync } from 'node:fs'
import { filesOf, TIERS } from '../tools/tiers.ts'

describe('the tiers of the tests', () => {
  it('have every test file exactly once', () => {
    expect(Object.keys(TIERS).flatMap(filesOf).toSorted()).to.deep.equal(filesOf('.'))
  })

  it('are shown in the manual with their folders', () => {
    const manual = readFileSync('docs/internals/contributing.md', 'utf8')
    for (const [name, { folders }] of Object.entries(TIERS))
      expect(manual).to.include(`| \`${name}\` | \`${Object.keys(folders).join('`, `')}\` |`)
  })
})
