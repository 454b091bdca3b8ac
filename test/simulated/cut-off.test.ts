import { expect } from 'chai'
import { setTimeout as sleep } from 'node:timers/promises'
import { CURRENT_MS } from '../../node/mesh/cell/index.ts'
import { RealCell } from '../helpers/cell/cell.ts'
import { eventually } from '../helpers/processes.ts'

describe('a node that is cut off', () => {
  let cell
  afterEach(() => cell.close())
  const cat = (node, ...words) => cell.stage.kairos(node, ['cat', ...words])
  const reads = (node, text) =>
    eventually(`${node} reads ${text}`, async () => (await cat(node, '@price')).stdout === text)
  const createToken = async () =>
    (
      await cell.stage.did('a', ['token', 'create', 'shop', '--allow', 'content.read', '--allow', 'kv.read', '-q'])
    ).trim()
  const catWith = (node, token, cid) => cell.stage.kairos(node, ['cat', cid, '--token', token])
  async function publish(text) {
    const cid = (
      await cell.stage.did('a', ['add', '-Q', '-', '--pin', '--wait', '--name', text], { input: text })
    ).trim()
    await cell.stage.did('a', ['name', 'set', 'price', cid])
    return cid
  }

  it('refuses a name without --stale, and so does a light node that asks it', async () => {
    cell = await RealCell.of(3, { apart: true })
    await cell.enter('light', (await cell.stage.did('a', ['invite', '--role', 'light', '--allow', 'all', '-q'])).trim())
    await cell.stage.run('light')
    const cid = await publish('old')
    for (const node of ['c', 'light']) await reads(node, 'old')
    for (const node of ['a', 'b']) await cell.end(node)
    await sleep(CURRENT_MS + 1)
    expect((await cat('c', '@price')).stderr).to.match(/E_NO_QUORUM.*newer version[^]*--stale/)
    expect((await cat('light', '@price')).stderr).to.match(/E_NAME_UNPROVEN[^]*--stale/)
    for (const node of ['c', 'light']) {
      const { stdout, stderr } = await cat(node, '@price', '--stale')
      expect([stdout, stderr.slice(0, 6)]).to.deep.equal(['old', 'stale:'])
      expect((await cat(node, cid)).stdout).to.equal('old')
    }
    await cell.run('a')
    for (const node of ['c', 'light']) await reads(node, 'old')
  })

  it('refuses a name and a token when it has missed their changes and returns alone', async () => {
    cell = await RealCell.of(3, { apart: true })
    const [token, cid] = [await createToken(), await publish('old')]
    await reads('c', 'old')
    expect((await catWith('c', token, cid)).stdout).to.equal('old')
    await cell.end('c')
    await publish('new')
    await cell.stage.did('a', ['token', 'revoke', 'shop'])
    for (const node of ['a', 'b']) await cell.end(node)
    await cell.run('c')
    expect((await cat('c', '@price')).stderr).to.include('E_NO_QUORUM')
    expect((await catWith('c', token, cid)).stderr).to.match(/E_NO_QUORUM.*may have been revoked/)
    const { stdout, stderr } = await cat('c', 'old')
    expect([stdout, stderr]).to.deep.equal([
      'old',
      'a newer version of old may exist, because this node has no quorum\n',
    ])
  })

  it('ends the streams of a token', async () => {
    cell = await RealCell.of(3, { apart: true })
    const watching = cell.stage.kairos('c', ['kv', 'watch', 'key', '--token', await createToken()])
    await sleep(2 * CURRENT_MS)
    for (const node of ['a', 'b']) await cell.end(node)
    expect((await watching).stderr).to.match(/E_NO_QUORUM.*may have been revoked/)
  })

  it('goes on with names and tokens as either of two voters, also after a restart', async () => {
    cell = await RealCell.of(2, { apart: true })
    const [token, cid] = [await createToken(), await publish('only')]
    await reads('b', 'only')
    for (const [away, left] of ['ab', 'ba']) {
      await cell.end(away)
      await sleep(CURRENT_MS + 1)
      expect((await cat(left, '@price')).stdout).to.equal('only')
      await cell.end(left)
      await cell.run(left)
      expect((await cat(left, '@price')).stdout).to.equal('only')
      expect((await catWith(left, token, cid)).stdout).to.equal('only')
      await cell.run(away)
    }
  })
})
