import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from 'chai'
import { createWhole, writeOutput } from '../../../../node/base/cli/output.ts'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { needs } from '../../../helpers/systems.ts'

const DATA = [Buffer.from('par'), Buffer.from('cel')]

function terminal(isTTY = false) {
  const written = []
  return {
    written,
    stdout: { isTTY },
    signal: new AbortController().signal,
    write: async (chunk) => written.push(chunk),
  }
}

describe('cli: the output that -o names', () => {
  let directory
  beforeEach(async () => (directory = await mkdtemp(join(tmpdir(), 'kairos-output-'))))
  afterEach(() => rm(directory, { recursive: true }))

  it('is stdout for -, unless binary data would go to a terminal', async () => {
    const io = terminal()
    expect(await writeOutput(io, '-', DATA)).to.equal(false)
    expect(io.written).to.deep.equal(DATA)
    expect(await writeOutput(terminal(true), '-', DATA).catch(codeOf)).to.equal('E_USAGE')
    expect(await createWhole('-', async () => undefined).catch(codeOf)).to.equal('E_USAGE')
  })

  it('is named in the error of a full disk', async () => {
    const file = join(directory, 'out')
    const fill = () => Promise.reject(Object.assign(new Error('ENOSPC: no space left on device'), { code: 'ENOSPC' }))
    expect(await createWhole(file, fill).catch((error) => error)).to.include({ code: 'ENOSPC', path: file })
  })

  it('is a new file with the given mode, and replaces another only when told', async function () {
    needs(this, 'POSIX')
    const file = join(directory, 'out')
    await writeOutput(terminal(), file, DATA, { mode: 0o600 })
    expect((await stat(file)).mode & 0o777).to.equal(0o600)
    await writeFile(file, 'old')
    expect(await writeOutput(terminal(), file, DATA).catch(codeOf)).to.equal('E_EXISTS')
    await writeOutput(terminal(), file, DATA, { replaces: true })
    expect(await readFile(file, 'utf8')).to.equal('parcel')
    expect(await readdir(directory)).to.deep.equal(['out'])
  })

  it('may be a named pipe', async function () {
    needs(this, 'POSIX')
    const pipe = join(directory, 'pipe')
    execFileSync('mkfifo', [pipe])
    const [text] = await Promise.all([readFile(pipe, 'utf8'), writeOutput(terminal(), pipe, DATA)])
    expect(text).to.equal('parcel')
  })

  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
    inFull.it(`leaves nothing behind when ${signal} ends the process`, async () => {
      const script = `
        import { writeOutput } from '${import.meta.resolve('../../../../node/base/cli/output.ts')}'
        async function* endless() {
          yield Buffer.from('begun')
          console.log('begun')
          await new Promise(() => setInterval(() => {}, 1000))
        }
        await writeOutput({}, 'out', endless())`
      const child = spawn(process.execPath, ['--input-type=module', '-e', script], { cwd: directory })
      await once(child.stdout, 'data')
      expect(await readdir(directory)).to.have.lengthOf(1)
      child.kill(signal)
      expect(await once(child, 'exit')).to.deep.equal([null, signal])
      expect(await readdir(directory)).to.deep.equal([])
    })
  }
})
