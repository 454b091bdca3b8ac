import { spawnSync } from 'node:child_process'
import { expect } from 'chai'
import { hasExpression } from '../proofs/check.ts'
import { verdictOf } from '../proofs/spin.ts'
import { inFull } from '../helpers/in-full.ts'

describe('npm run prove', () => {
  const prove = (...args: string[]) =>
    spawnSync(process.execPath, ['test/tools/prove.ts', ...args], { encoding: 'utf8', env: { PATH: '/nonexistent' } })

  inFull.it('says what to install when a tool is missing', () => {
    const { status, stderr } = prove()
    expect([status, stderr.includes('apt-get install spin gcc z3')]).to.eql([2, true])
  })

  inFull.it('names the models when it does not know one', () => {
    expect(prove('leese').stderr).to.include('no model named leese').and.include('lease|recovery')
  })

  it('does not take the beginning of a longer expression for a quoted threshold', () => {
    const sources = ['a > b\n}', 'a > b * 2\n}', 'a > bc', 'a > b ||\n c', 'a >= b']
    expect(sources.map((source) => hasExpression(source, 'a > b'))).to.eql([true, false, false, false, false])
  })

  it('fails a search that has hit a limit, although it found no error', () => {
    const whole = 'depth reached 9, errors: 0\n 12 states, stored\n'
    expect(verdictOf(whole)).to.eql({ states: 12, error: undefined })
    for (const limit of ['error: max search depth too small', 'pan: reached -DMEMLIM bound', 'pan: out of memory'])
      expect(() => verdictOf(`${limit}\n${whole}`)).to.throw('did not finish')
  })
})
