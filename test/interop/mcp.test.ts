import { expect } from 'chai'
import { BIN } from '../helpers/kairos.ts'
import { eventually, Stage } from '../helpers/processes.ts'
import { installPackages } from './npm.ts'

describe('`kairos mcp` with the client of the MCP SDK (short)', () => {
  let stage, client
  before(async () => {
    const { load } = await installPackages('@modelcontextprotocol/sdk@1.32.3')
    const { Client } = await load('@modelcontextprotocol/sdk/client/index.js')
    const { StdioClientTransport } = await load('@modelcontextprotocol/sdk/client/stdio.js')
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    await stage.runApart('one')
    await eventually('the cell answers', async () => (await stage.kairos('one', ['name', 'ls'])).code === 0)
    const args = [BIN, '--path', stage.path('one'), 'mcp', '--write', '-q']
    client = new Client({ name: 'test', version: '1' })
    await client.connect(new StdioClientTransport({ command: process.execPath, args }))
  })
  after(async () => {
    await client?.close()
    await stage?.close()
  })
  const call = (name, params) => client.callTool({ name, arguments: params })

  it('lists a short choice of tools, and marks those that only read', async () => {
    const { tools } = await client.listTools()
    expect(tools.length).to.be.within(10, 25)
    const isReadOnly = (name) => tools.find((tool) => tool.name === name).annotations.readOnlyHint
    expect([isReadOnly('cat'), isReadOnly('pins_rm')]).to.deep.equal([true, false])
  })

  it('stores a text, names it and reads it back', async () => {
    const added = await call('add', { body: 'tea for two', pin: true })
    const [cid] = /baf\w+/.exec(added.content[0].text)
    expect((await call('names_set', { name: 'menu', cid })).isError).not.to.equal(true)
    expect((await call('cat', { path: '@menu' })).content).to.deep.equal([{ type: 'text', text: 'tea for two' }])
  })

  it('reports the node’s errors as results of the tool', async () => {
    const { isError, content } = await call('names_get', { name: 'absent' })
    expect([isError, JSON.parse(content[0].text).error.code]).to.match(/^true,E_NAME/)
  })
})
