import { inspect } from 'node:util'
import { expect } from 'chai'
import { redactorOf } from '../../../../../node/extras/compute/functions/redact.ts'
import { Turns } from '../../../../../node/extras/compute/functions/turns.ts'

describe('the secrets in the log of a function', () => {
  it('are hidden when they are escaped, parsed or cut', () => {
    const key = 'MIIEvQIBADANBgkqhkiG9w0BAQEFAASC'
    const account = JSON.stringify({ private_key: `BEGIN\n${key}\nEND\n` }, null, 2)
    const redact = redactorOf([account, 'p"w\\ d!'])
    for (const text of [inspect({ account }), inspect(JSON.parse(account)), key.slice(0, 20)])
      expect(redact(text)).to.include('[secret]').and.not.include(key.slice(0, 8))
    expect(redact(inspect({ a: 'p"w\\ d!' }))).to.equal("{ a: '[secret]' }")
    expect(redact(`?${new URLSearchParams({ a: 'p"w\\ d!' })}&b`)).to.equal('?a=[secret]&b')
  })

  it('are replaced once, even if the replacement contains them', () => {
    expect(redactorOf([...Array(20).fill('e'), 'secret'])('a secret, he said')).to.equal('a [secret], h[secret] said')
  })
})

describe('the turns of the programs in a thread', () => {
  it('let a timer of one program run before the backlog of another', async () => {
    const [turns, order, done] = [new Turns(), [] as string[], Promise.withResolvers()]
    const slow = (name: string) => () => {
      if (name === 'a') setImmediate(() => turns.add('calm', () => order.push('timer')))
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 25)
      order.push(name)
    }
    for (const task of [slow('a'), slow('b'), done.resolve]) turns.add('flooded', task)
    await done.promise
    expect(order).to.deep.equal(['a', 'timer', 'b'])
  })
})
