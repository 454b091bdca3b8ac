import { execFileSync, spawnSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { mkdir, readFile, stat, truncate, writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { directorySize } from '../../../../node/base/storage/directory-size.ts'
import { linesOf } from '../../../../node/extras/state/kv/transfer/file.ts'
import { endpointOf, EtcdClient, requestJson } from '../../../helpers/keys/etcd-client.ts'
import { eventually, Stage } from '../../../helpers/processes.ts'

const OLD = { key: Buffer.from('old/'), rangeEnd: Buffer.from('old0') }
const keyOf = (n: number) => Buffer.from(`old/${100 + n}`)

describe('keys and the disk', () => {
  let stage: Stage
  let client: EtcdClient
  let isMounted = false
  const start = async (name: string) => {
    const node = await stage.runApart(name)
    client?.close()
    client = await EtcdClient.of(stage.path(name))
    return node
  }
  const found = (name: string) => stage.did(name, ['init', '--profile', 'test']).then(() => start(name))
  const post = async (path: string, body: object) => {
    const { url, token } = await endpointOf(stage.path('one'))
    return (await requestJson(`${url}/v3/${path}`, { body, headers: { authorization: token } })).body
  }

  before(async () => {
    stage = await Stage.open()
    await stage.keeping(() => found('one'))
  })
  afterEach(function () {
    stage.tested(this.currentTest)
  })
  after(async () => {
    client?.close()
    if (isMounted) execFileSync('umount', ['-l', stage.path('disk')])
    await stage.close()
  })

  it('sends long answers in pieces, and frees the room of deleted keys without being asked', async () => {
    const values = Array.from({ length: 20 }, () => randomBytes(1e6))
    const indexes = values.map((_, at) => at)
    const which = (kvs) => kvs.map(({ value }) => values.findIndex((one) => one.equals(Buffer.from(value, 'base64'))))
    for (const [n, value] of values.entries()) await client.call('Put', { key: keyOf(n), value })
    const page = await client.call('Range', { ...OLD, limit: 12, minModRevision: 4 })
    expect([which(page.kvs), page.more, page.count]).to.deep.equal([indexes.slice(2, 14), true, 20])
    const json = await post('kv/range', { key: btoa('old/'), range_end: btoa('old0'), sort_order: 'DESCEND' })
    expect([which(json.kvs), json.more, json.count]).to.deep.equal([indexes.toReversed(), undefined, '20'])

    // This answer has 280 MB, which is more than the node ever holds in memory.
    const ranges = Array.from({ length: 13 }, () => ({ range: OLD }))
    const success = [{ txn: { success: ranges } }, { deleteRange: { ...OLD, prevKv: true } }]
    const { header, responses } = await client.call('Txn', { success })
    expect(which(responses[0].txn.responses[12].range.kvs)).to.deep.equal(indexes)
    expect(which(responses[1].deleteRange.prevKvs)).to.deep.equal(indexes)

    await client.call('Compact', { revision: header.revision })
    await eventually('a small directory', async () => (await directorySize(stage.path('one', 'cell'))) < 6e6)
  })

  it('continues above the revision of an imported store', async () => {
    const file = stage.path('keys.jsonl')
    await writeFile(file, linesOf(48_000_000, [{ key: keyOf(0), value: Buffer.from('v') }]))
    const token = await stage.did('one', [
      'token',
      'create',
      'app',
      '--allow',
      'kv.read:old/',
      '--allow',
      'kv.write:old/',
      '-q',
    ])
    const limited = (...args) => stage.kairos('one', ['kv', ...args, '--token', token.trim()])
    const { code, stderr } = await limited('import', file, '--prefix', 'old/')
    expect([code, stderr.includes('kairos kv advance 48000000')], stderr).to.deep.equal([0, true])
    expect((await limited('defrag')).code).to.equal(8)
    await stage.did('one', ['kv', 'import', file])
    expect((await client.call('Range', OLD)).kvs[0].modRevision).to.equal(48_000_002)
  })

  it('names its own backup to a client that wants a snapshot', async () => {
    expect((await post('maintenance/snapshot', {})).message).to.include('kairos backup -o FILE')
  })

  it('leaves the journal out of a new configuration, so that a script can append that section', async () => {
    expect(await readFile(stage.path('one', 'config.yaml'), 'utf8')).not.to.match(/^journal:/m)
  })

  it('refuses puts before the disk is full, and starts on a full disk to delete keys and pins', async function () {
    await mkdir(stage.path('disk'))
    isMounted =
      spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=128m,mode=700', 'tmpfs', stage.path('disk')]).status === 0
    if (!isMounted) this.skip()
    const node = await found('disk/n')
    const cid = (
      await stage.did('disk/n', ['add', '--pin', '-Q', '-'], { input: randomBytes(1e6).toString('hex') })
    ).trim()
    const put = (n: number) => client.call('Put', { key: keyOf(n), value: randomBytes(1e6) }).catch((error) => error)
    let [count, refusal] = [0, undefined]
    while ((refusal = (await put(count)).message) === undefined) count += 1
    expect(refusal).to.equal('etcdserver: mvcc: database space exceeded')

    await node.stop('SIGKILL')
    const filler = stage.path('disk', 'filler')
    spawnSync('dd', ['if=/dev/zero', `of=${filler}`, 'bs=64k'], { stdio: 'ignore' })
    const again = await start('disk/n')
    expect((await client.call('Alarm')).alarms[0].alarm).to.equal('noSpace')
    await stage.did('disk/n', ['pin', 'rm', cid])
    await stage.did('disk/n', ['repo', 'gc'])
    const { header, deleted } = await client.call('DeleteRange', OLD)
    expect(deleted).to.equal(count)
    await client.call('Compact', { revision: header.revision })
    await client.call('Defragment')
    await again.until('a small directory', async () => (await directorySize(stage.path('disk/n', 'cell'))) < 6e6)
    // The reserve and the margin leave 36 MiB, and the filler may have taken them all. Beside 20 MB, a put fits only if the keys are gone.
    await truncate(filler, Math.min((await stat(filler)).size, 20e6))
    expect((await put(0)).header.revision).to.equal(header.revision + 1)
    expect((await again.stop()).code).to.equal(0)
  })
})
