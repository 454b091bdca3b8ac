import { hash } from 'node:crypto'
import { expect } from 'chai'
import {
  parseCheckpoint,
  parseSignatures,
  parseVerifierKey,
  SIZE_TYPE,
  wordOf,
} from '../../../../consensus/tlog/index.ts'
import type { Api } from '../../../../node/base/http/server.ts'
import { fakeOperations } from '../../../helpers/api/fake-operations.ts'
import { SignedLog } from '../../../helpers/sensing/signed-log.ts'
import { ask, LOG, startApi, type Answer } from '../../../helpers/api/start-api.ts'

/** The statuses of C2SP tlog-witness. The log's server sends no token, and no content type. */
describe('POST /witness/add-checkpoint', () => {
  let api: Api
  const add = (body: string): Promise<Answer> =>
    ask(api, '/witness/add-checkpoint', { method: 'POST', headers: { authorization: undefined }, body })
  const refused = async (body: string, status: number, code: string): Promise<void> => {
    const answer = await add(body)
    expect(answer.status, answer.body).to.equal(status)
    expect(JSON.parse(answer.body)).to.have.nested.property('error.code', code)
  }

  before(async () => {
    api = await startApi(fakeOperations())
  })
  after(() => api.stop())

  it('answers with a signature of the witness, or the size that it knows', async () => {
    const { status, body } = await add(await LOG.grow(3).request(0))
    expect(status).to.equal(200)
    const { key } = JSON.parse((await ask(api, '/api/v1/witness/key')).body) as { key: string }
    const { note } = await LOG.checkpoint()
    expect(wordOf({ ...note, signatures: parseSignatures(body)! }, parseVerifierKey(key)!)).to.have.property('seconds')
    const conflict = await add(await LOG.request(1))
    expect([conflict.status, conflict.headers['content-type'], conflict.body]).to.deep.equal([409, SIZE_TYPE, '3\n'])
  })

  it('lets those who watch a log see its newest head, with both signatures', async () => {
    const { key } = JSON.parse((await ask(api, '/api/v1/witness/key')).body) as { key: string }
    const path = (origin: string) => `/witness/logs/${hash('sha256', origin)}/checkpoint`
    const head = parseCheckpoint((await ask(api, path(LOG.origin), { headers: { authorization: undefined } })).body)!
    expect(head).to.include({ origin: LOG.origin, size: 3 })
    for (const one of [LOG.signers[0]!.key, parseVerifierKey(key)!])
      expect(wordOf(head.note, one)).to.have.property('seconds')
    for (const wrong of [
      path('example.com/other'),
      path(LOG.origin).toUpperCase().replace('/WITNESS/LOGS', '/witness/logs'),
      '/witness/logs/',
    ])
      expect((await ask(api, wrong)).status, wrong).to.equal(404)
  })

  it('refuses what is not right', async () => {
    const forged = (await LOG.grow(1).request(3)).replace('\n4\n', '\n5\n')
    await refused('', 400, 'E_WITNESS_REQUEST')
    await refused('x'.repeat(1_048_576), 413, 'E_BODY_TOO_LARGE')
    await refused(await new SignedLog('example.com/other').request(0), 404, 'E_WITNESS_LOG')
    await refused(forged, 403, 'E_WITNESS_SIGNATURE')
    await refused(await LOG.request(5), 400, 'E_WITNESS_REQUEST')
    await refused((await LOG.request(3)).replace(/^old 3\n.*/, `old 3\n${'A'.repeat(43)}=`), 422, 'E_WITNESS_PROOF')
    const other = new SignedLog(LOG.origin, LOG.signers)
    other.log.append([1, 2, 3].map((entry) => Uint8Array.of(entry)))
    await refused(await other.request(3), 422, 'E_WITNESS_REWRITTEN')
  })
})
