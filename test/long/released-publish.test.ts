import { writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { CID } from 'multiformats/cid'
import { Checkout } from '../helpers/checkout.ts'
import { carOf, directory, writeTree } from '../helpers/content/gateway.ts'
import { eventually, LONGEST_START_MS, Stage } from '../helpers/processes.ts'

describe('publishing in a cell with a member of release 754b92c', () => {
  let checkout, stage, oldNode
  const run = (node, args, input) => stage.kairos(node, args, { input, ...(node === 'old' && { bin: checkout.bin }) })
  const did = async (node, args, input) => {
    const { code, stdout, stderr } = await run(node, args, input)
    expect(code, stderr).to.equal(0)
    return stdout.trim()
  }
  const addFolder = async (node, text) => did(node, ['add', '-rQ', await writeTree(stage.path(text), { a: text })])

  before(async function () {
    this.timeout(2 * LONGEST_START_MS)
    checkout = await Checkout.of('754b92c')
    if (checkout === undefined) return this.skip()
    stage = await Stage.open()
    await did('old', ['init', '--name', 'old', '--profile', 'test'])
    oldNode = await stage.runApart('old', [], { bin: checkout.bin })
    await did('new', [
      'join',
      await did('old', ['invite', '--role', 'full', '-q']),
      '--name',
      'new',
      '--profile',
      'test',
    ])
    await stage.run('new')
    await eventually('two votes', async () => /new.* voter +voter/.test((await run('new', ['members', 'ls'])).stdout))
  })
  after(async () => {
    await stage?.close()
    await checkout?.remove()
  })

  it('names the member to upgrade for a recursive schema and for a large value of an agent', async () => {
    const add = (schema) => run('new', ['schema', 'add', 'tree', '-'], JSON.stringify(schema))
    expect((await add({ items: { $ref: '#' } })).stderr).to.include('old does not know')
    expect((await add({ type: 'array' })).code).to.equal(0)
    const script = stage.path('fill.js')
    await writeFile(script, 'export default { fill(n, me) { me.state.text = "x".repeat(n) } }')
    await did('new', ['agent', 'start', 'fill', script])
    const ask = async (arg) =>
      (await run('new', ['agent', 'ask', 'fill', 'fill', JSON.stringify(arg)])).stderr.replace(/\s+/g, ' ')
    await did('new', ['agent', 'move', 'fill', 'new'])
    await did('new', ['agent', 'ask', 'fill', 'fill', '3000'])
    for (const arg of [5000, 'x'.repeat(5000)])
      expect(await ask(arg)).to.match(/limit is 3072 until .* old does not know/)
  })

  it('names the member to upgrade for a private folder', async () => {
    const notes = await writeTree(stage.path('notes'), { plan: 'north' })
    expect((await run('new', ['folder', 'add', notes])).stderr).to.include('old does not know')
  })

  it('names the member to upgrade for a certificate, and issues no token then', async () => {
    const create = ['token', 'create', 'kube', '--allow', 'kv.read', '--certificate', stage.path('pki')]
    expect((await run('new', create)).stderr).to.include('old does not know')
    expect((await run('old', ['token', 'ls'])).stdout).to.not.include('kube')
  })

  it('accepts what either member has added and refuses a foreign block, before and after the upgrade', async function () {
    this.timeout(2 * LONGEST_START_MS)
    await did('new', ['pin', 'add', await addFolder('old', 'first'), '--public'])
    await did('old', ['pin', 'add', await addFolder('new', 'second'), '--public'])
    const secret = { cid: CID.parse(await did('old', ['add', '-Q', '-'], 'private')) }
    const [foreign, disguised] = [await directory({ secret }), await directory({ other: secret })]
    await did('old', ['add', '--car', '-'], carOf([foreign]))
    await did('new', ['add', '-'], disguised.bytes)
    const refusal = async ({ cid }) => (await run('new', ['pin', 'add', `${cid}`, '--public'])).stderr
    expect(await refusal(disguised)).to.include('no member of the cell that answered')
    const kept = await addFolder('old', 'third')
    await oldNode.stop()
    await stage.run('old')
    await eventually('it is published', async () => (await run('new', ['pin', 'add', kept, '--public'])).code === 0)
    expect(await refusal(foreign)).to.include('according to old')
  })
})
