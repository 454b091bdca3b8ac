import { expect } from 'chai'
import { mock } from 'node:test'
import { countingLog } from '../../../../node/base/telemetry/counting-log.ts'

describe('a log that counts', () => {
  const lines: string[] = []
  const write = (text: string) => void lines.push(text)
  beforeEach(() => {
    lines.length = 0
    mock.timers.enable({ apis: ['setTimeout'] })
  })
  afterEach(() => mock.timers.reset())

  it('writes one line about a peer, and later the count with the last one', () => {
    const tell = countingLog({ info: write, warn: write })
    for (let time = 1; time <= 500; time++) tell('attic', 'warn', `refusal ${time}`)
    tell('cellar', 'warn', 'another peer')
    mock.timers.tick(600_000)
    tell('attic', 'warn', 'anew')
    expect(lines).to.deep.equal([
      'refusal 1',
      'another peer',
      '499 more like this in 10 minutes; the last: refusal 500',
      'anew',
    ])
  })

  it('counts thousands of subjects together', () => {
    const tell = countingLog({ info: write, warn: write })
    for (let peer = 0; peer < 5000; peer++) tell(`peer ${peer}`, 'info', `peer ${peer}`)
    mock.timers.tick(600_000)
    expect(lines).to.have.length(34)
    expect(lines.at(-1)).to.equal('4967 more like this in 10 minutes; the last: peer 4999')
  })
})
