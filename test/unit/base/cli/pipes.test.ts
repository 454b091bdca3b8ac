import { expect } from 'chai'
import { execFileSync } from 'node:child_process'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { readBytes } from '../../../../node/base/cli/read-text.ts'
import { readBounded } from '../../../../node/mesh/chain/proofs/flags.ts'
import { kairosHere } from '../../../helpers/here.ts'
import { temporaryDirectory } from '../../../helpers/node-directory.ts'
import { needs } from '../../../helpers/systems.ts'

describe('a pipe in place of an input file', () => {
  before(function () {
    needs(this, 'POSIX')
  })
  let directory, pipe
  beforeEach(async () => {
    directory = await temporaryDirectory()
    pipe = join(directory.path, 'pipe')
    execFileSync('mkfifo', [pipe])
  })
  afterEach(() => directory.remove())

  it('is read once by `config validate`, which finds what is wrong in it', async () => {
    const [{ code, stderr }] = await Promise.all([
      kairosHere(['config', 'validate', pipe, '--path', directory.path]),
      writeFile(pipe, 'api:\n  prot: 1\n'),
    ])
    expect([code, stderr.includes('api.prot')]).to.deep.equal([3, true])
  })

  it('on stdin is given up when the command is interrupted', async () => {
    const interrupt = new AbortController()
    const reading = readBytes({ stdin: new PassThrough(), signal: interrupt.signal }, '-', 10).catch((error) => error)
    interrupt.abort()
    expect((await reading).name).to.equal('AbortError')
  })

  it('is named in the error if it is a directory', async () => {
    const { code, stderr } = await kairosHere(['policy', 'set', directory.path, '--path', directory.path])
    expect([code, stderr.includes(`${directory.path}: `), stderr.includes('this is a directory')]).to.eql([
      6,
      true,
      true,
    ])
  })

  it('may carry a record, a key, a genesis or a proof', async () => {
    const sent = Buffer.alloc(200_000, 'record')
    const [read] = await Promise.all([readBounded(pipe, 'no hint'), writeFile(pipe, sent)])
    expect(sent.equals(read)).to.equal(true)
  })
})
