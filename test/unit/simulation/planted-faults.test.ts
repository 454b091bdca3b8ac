import { readFileSync } from 'node:fs'
import { expect } from 'chai'
import { MUTANTS } from '../../simulation/world/mutants.ts'

describe('the planted faults of the simulated world', () => {
  it('each change a text that the source still has', () => {
    const stale = Object.entries(MUTANTS).flatMap(([name, { changes = [] }]) =>
      changes.flatMap(([file, text]) => {
        const source = readFileSync(file, 'utf8')
        return source.replace(text, '\0') === source ? [`${name}: ${file}`] : []
      }),
    )
    expect(stale).to.deep.equal([])
  })
})
