import { expect } from 'chai'
import { answeredWith } from '../../../helpers/api/canned-api.ts'

const CASES = [
  ['signal add heat --push --level', { name: 'heat', slotS: 1, token: 'ksig_x' }, 'ksig_x\n'],
  ['signal add heat --mqtt mqtt://127.0.0.1/heat --level', { name: 'heat', slotS: 1, token: null }, ''],
  ['channel add ops --webhook http://127.0.0.1/x', { name: 'ops', kind: 'webhook', secret: 'whsec_x' }, 'whsec_x\n'],
  ['channel add ops --ntfy http://127.0.0.1/x', { name: 'ops', kind: 'ntfy', secret: null }, ''],
  ['tally open faults --counters a --trustees beta', { name: 'alpha/faults', counters: ['a'] }, 'alpha/faults\n'],
] as const

describe('with -q, a verb prints only the value that it hands out', () => {
  for (const [line, answer, stdout] of CASES)
    it(line, async () => {
      expect(await answeredWith(200, answer, `${line} -q`)).to.include({ code: 0, stdout, stderr: '' })
    })
})
