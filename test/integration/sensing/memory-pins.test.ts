import assert from 'node:assert/strict'
import { readFile, writeFile } from 'node:fs/promises'
import { useMemories } from '../../helpers/sensing/memories.ts'

describe('the pins of memory', () => {
  const { mesh, ran, did, json, says, snapshot } = useMemories()

  async function listAndCount() {
    const read = async (file: string) => (await readFile(mesh().stage.path('one', file), 'utf8')).trim()
    const [url, headers] = [await read('api'), { authorization: `Bearer ${await read('api.token')}` }]
    const ask = async (path: string, method = 'GET') => (await fetch(url + path, { method, headers })).text()
    const { agreed, pinned } = (await json('one', 'status')).pins
    return [
      [agreed, pinned, (await json('one', 'repo stat')).pins],
      (await did('one', 'members --json')).match(/"copies": ?\d+/g),
      (await ask('/metrics')).match(/^kairos_pins_(agreed|here|changes).*/gm),
      await ask('/api/v0/pin/ls', 'POST'),
      ...(await Promise.all(
        ['pin ls', 'pin status', 'state export', 'query pins'].map(async (line) =>
          (await ran('one', line)).stdout.match(/baf\w+/g),
        ),
      )),
    ]
  }

  it('change no listing or count, hide calls and notes, and need the right to pin', async () => {
    await mesh().found('one')
    await writeFile(mesh().stage.path('file'), 'a file')
    await mesh().succeeds(
      'one',
      'pin',
      'add',
      (await did('one', 'add -Q ./file')).trim(),
      '--wait',
      '--metadata',
      'kind=memory',
    )
    const before = await listAndCount()
    const taken = await snapshot('one', 'confidential')
    const [root] = (await json('one', 'memory keep')).roots
    for (const { cid } of [taken, root]) {
      await says('one', `pin status ${cid} --json`, /"pinned": ?1/)
      await did('one', `get ${cid} --car -o ./${cid}`)
      assert.doesNotMatch(await readFile(mesh().stage.path(cid), 'latin1'), /confidential|caller|api\/v1/)
      assert.equal((await json('one', `memory ${cid}`)).verified, 'all')
    }
    assert.deepEqual(await listAndCount(), before)
    await mesh().end('one')
    await mesh().run('one')
    // The counts do not wait for the index of the pinset, but this listing does.
    await says('one', 'pin ls --metadata kind=memory --json', new RegExp(root.cid))
    assert.deepEqual((await listAndCount()).slice(0, 2), before.slice(0, 2))
    await says('one', 'doctor --all', /pinned memory.* from 20/)
    assert.match(await did('one', `memory ${taken.cid}`), /signer: +one\n/)
    const shared = await json('one', 'memory snapshot --note open --share-note')
    assert.equal((await json('one', `memory ${shared.cid}`)).note, 'open')

    const token = async (right: string) => `--token ${(await did('one', `token create t --allow ${right} -q`)).trim()}`
    const [writer, pinner] = [await token('journal.write'), await token('pin.write')]
    assert.match(await did('one', `memory snapshot ${writer}`), /cid: +bafy.*not pinned.*pin\.write/s)
    for (const line of [`pin rm ${root.cid} ${pinner}`, `memory ${root.cid} ${pinner}`, `memory keep --off ${writer}`])
      assert.match((await ran('one', line)).stderr, /E_FORBIDDEN/)
    await did('one', `pin add ${taken.cid}`)
    assert.equal((await json('one', 'status')).pins.agreed, 2)
    assert.match((await ran('one', `memory ${before[4][0]}`)).stderr, /E_MEMORY_FORMAT/)
  })
})
