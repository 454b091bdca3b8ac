import { expect } from 'chai'
import { findRepeatedKey } from '../../../../node/base/http/repeats.ts'

describe('a repeated key in JSON', () => {
  it('is found at any depth and in any spelling', () => {
    for (const json of ['{"a":{"b":1},"a" :2}', '[{"x":{"a":"\\\\","\\u0061":2}}]', '{"a":1,"a":[1],"b":"\\u003a"}'])
      expect(findRepeatedKey(json, JSON.parse(json)), json).to.equal('a')
  })

  it('is not confused with a value, or with a key of another object', () => {
    for (const value of [{ a: 'a', b: { a: 1 } }, [{ a: 1 }, { a: 1 }], { a: '","a":"', 'a\\': '}' }, 'a:', null])
      expect(findRepeatedKey(JSON.stringify(value), value)).to.equal(undefined)
  })
})
