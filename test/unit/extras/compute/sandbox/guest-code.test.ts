import { createHash } from 'node:crypto'
import { expect } from 'chai'
import { readRuntimeCode } from '../../../../../node/extras/compute/sandbox/runtime/install.ts'

/** The start of the SHA-256 of each text that 0.6.0 evaluates. Any change can alter a job's output, fuel or memory. */
const RELEASED = {
  clone: 'ed88fa224202',
  console: 'f859d630d7d2',
  crypto: '931e4e4bc4c8',
  describe: 'e7e5e40ea693',
  encoding: '10c559a71296',
  events: 'ebbd0b3b9c6d',
  forms: '347562cc2adc',
  'host-setup': '2040399b7834',
  host: 'd6ef3661e4b0',
  http: '5d9723c703e1',
  intl: '9b6fec47ded4',
  job: 'a1efe52fc682',
  json: '91e48c6f3a1d',
  setup: '09661b3959c4',
  streams: 'fbdf5a586586',
  url: '064bafdb7b08',
}

describe('the code that runs beside a job', () => {
  it('is that of the released runtimes, character for character', () => {
    for (const [name, hash] of Object.entries(RELEASED))
      expect(createHash('sha256').update(readRuntimeCode(name)).digest('hex').slice(0, 12), name).to.equal(hash)
  })
})
