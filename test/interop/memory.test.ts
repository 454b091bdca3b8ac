import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { startKubo } from '../helpers/content/kubo-daemon.ts'
import { useMemories } from '../helpers/sensing/memories.ts'

describe('memory and Kubo', () => {
  const { mesh, did, json, snapshot } = useMemories()

  it('lets Kubo read the phases from a CAR, and age the other entries with the recovery key', async () => {
    await mesh().found('one')
    await mesh().succeeds('one', 'pin', 'ls')
    const taken = await snapshot('one', 'confidential')
    const [root] = (await json('one', 'memory keep --key-file ./key')).roots
    const [texts] = (await json('one', 'pin ls --metadata kind=memory --metadata part=remarks')).pins
    const kubo = await startKubo(mesh().stage.path('kubo'))
    try {
      for (const { cid } of [taken, root, texts]) {
        await did('one', `get ${cid} --car -o ./${cid}`)
        assert.match(await kubo.ipfs('dag', 'import', mesh().stage.path(cid)), /success/)
      }
      const get = async (path: string) => JSON.parse(await kubo.ipfs('dag', 'get', path))
      const [phase, stretch] = [await get(`${taken.cid}/phase`), `${root.cid}/stretches/0/stretch`]
      assert.equal(phase.t, Date.parse(taken.time))
      assert.deepEqual(
        (await get(`${stretch}/phases`)).findLast(({ t }) => t === phase.t),
        phase,
      )
      const open = async (path: string) => {
        const input = Buffer.from((await get(path))['/'].bytes, 'base64')
        return String(execFileSync('age', ['-d', '-i', mesh().stage.path('key')], { input }))
      }
      assert.match(await open(`${stretch}/rest/0`), /snapshot/)
      assert.match(await open(`${texts.cid}/texts`), /confidential/)
    } finally {
      await kubo.stop()
    }
  })
})
