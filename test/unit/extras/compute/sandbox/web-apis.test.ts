import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from 'chai'
import { Engine } from '../../../../../node/extras/compute/agents/engine.ts'
import { packScript, Sandbox } from '../../../../../node/extras/compute/sandbox/index.ts'
import { COMPUTATIONS } from '../../../../helpers/compute/computations.ts'
import { runScript } from '../../../../helpers/compute/scripts.ts'
import { writeTree } from '../../../../helpers/content/gateway.ts'
import { inFull } from '../../../../helpers/in-full.ts'

inFull.describe('the web APIs of scripts', () => {
  const [sandbox, engine] = [new Sandbox(), new Engine(Date.now)]
  let root = ''
  before(async () => {
    root = await mkdtemp(join(tmpdir(), 'kairos-web-'))
  })
  after(() => Promise.all([sandbox.stop(), engine.stop(), rm(root, { recursive: true })]))

  const pack = async (source: string) => packScript(join(await writeTree(root, { 'src/a.ts': source }), 'src/a.ts'))

  const run = (script) => runScript(sandbox, script)
  const job = async (body: string) => run(await pack(`export default async () => {\n${body}\n}`))

  async function step(body: string) {
    const script = await pack(`export default { async go() {\n${body}\n} }`)
    const opening = () => ({ name: 'a', index: null, args: {}, state: [] })
    return (await engine.run({ code: body, script: () => script, opening, log() {} }, { method: 'go', from: null }))
      .reply
  }

  for (const [name, body] of Object.entries(COMPUTATIONS))
    it(`gives jobs and agents the same ${name} as Node`, async () => {
      const expected = await new Function(`return (async () => { ${body} })()`)()
      expect(await job(body)).to.deep.equal(expected)
      expect(await step(body)).to.deep.equal(expected)
    })

  it('gives random values to an agent, but not to a job that must be repeatable', async () => {
    const body = 'return crypto.randomUUID()'
    expect(await job(body)).to.match(/a\.ts:2: NotAllowedError: .* --random/)
    expect(await step(body)).to.not.deep.equal(await step(body))
  })

  it('keeps the globals of a job that was packed earlier, and gives no job a network', async () => {
    const files = { 'a.js': 'export default () => ["Response" in globalThis, globalThis.crypto ?? null]' }
    expect(await run({ main: 'a.js', files })).to.deep.equal([false, null])
    expect(await job('await fetch("https://example.org/")')).to.include('a job has no network')
  })
})
