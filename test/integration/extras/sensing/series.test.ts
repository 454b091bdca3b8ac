import { readFile, writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { parseCid, verifyReadings } from '../../../../node/app/library/verify.ts'
import { decodeProof, encodeFrame, encodeSegment } from '../../../../node/extras/sensing/readings/proof/file.ts'
import { LONGEST_START_MS, Stage } from '../../../helpers/processes.ts'
import { callApi } from '../../../helpers/sensing/kept-readings.ts'
import { readRemotely } from '../../../helpers/sensing/remote-read.ts'

const HOUR_S = 3600
const START_S = (Math.floor(Date.now() / 86_400_000) - 2) * 24 * HOUR_S
const KITCHEN = { room: 'kitchen', field: 'heat' }
const iso = (hours: number): string => new Date(1000 * (START_S + hours * HOUR_S)).toISOString()

describe('many series in one signal', function () {
  this.timeout(4 * LONGEST_START_MS)
  let stage: Stage
  let secret: string
  const did = (line: string) => stage.did('one', line.split(' '))
  const query = (params) =>
    new URLSearchParams(Object.entries(params).map(([key, value]) => [key, JSON.stringify(value)]))
  const get = (path: string, params = {}) => callApi(stage, 'one', `/api/v1/readings/home/${path}?${query(params)}`)
  const exported = async (params) => (await (await get('export', params)).text()).trim().split('\n').slice(1)
  const open = async (path: string, init: RequestInit) =>
    fetch(`${(await readFile(stage.path('one', 'api'), 'utf8')).trim()}${path}`, init)
  const push = (body: string) =>
    open('/write?precision=s', { method: 'POST', headers: { authorization: `Token ${secret}` }, body })
  const linesOf = (hour: number): string =>
    ['kitchen', 'freezer']
      .flatMap((room, k) =>
        [0, 1, 2].map((at) => `air,room=${room} heat=${k + at},wet=5 ${START_S + hour * HOUR_S + 600 * at}`),
      )
      .join('\n')
  async function proofOf(params) {
    const answer = await get('proof', params)
    expect(answer.status, answer.ok ? '' : await answer.text()).to.equal(200)
    return new Uint8Array(await answer.arrayBuffer())
  }
  async function verified(file) {
    const { meshId } = await (await callApi(stage, 'one', '/api/v1/id')).json()
    return verifyReadings(file, { mesh: parseCid(meshId), now: Date.now() })
  }
  const proved = async (params) => verified(await proofOf(params))

  before(async () => {
    stage = await Stage.open()
    await did('init --name one --profile test')
    await stage.runApart('one', [], { env: { KAIROS_READINGS_MAX_SERIES: '4', KAIROS_SIGNAL_SOURCE: 'none' } })
    secret = (await did('signal add home --push --series --keep 30d -q')).trim()
    expect((await push(linesOf(0))).status).to.equal(204)
  })
  afterEach(function () {
    stage?.tested(this.currentTest)
  })
  after(() => stage?.close())

  it('keeps each series apart, and refuses one beyond the limit', async () => {
    expect((await exported({ where: KITCHEN })).map((row) => row.at(-1))).to.deep.equal(['0', '1', '2'])
    const refused = await push(`air,room=attic heat=1 ${START_S}`)
    expect([refused.status, await refused.text()].join()).to.match(/^400.*limit of 4 series/)
    expect((await (await get('series')).json()).series).to.have.length(4)
  })

  it('imports an export of many series again, and nothing of a file with too many', async () => {
    await did('signal add copy --push --series --keep 1y --exclude field=noise')
    const [file, many] = [stage.path('home.parquet'), stage.path('many.csv')]
    await writeFile(many, `time,series,value\n${[1, 2, 3, 4, 5].map((k) => `${iso(0)},k=${k},1\n`).join('')}`)
    expect((await stage.kairos('one', ['signal', 'import', 'copy', many])).stderr).to.contain('limit of 4 series')
    await did(`signal export home -o ${file}`)
    expect(await did(`signal import copy ${file}`)).to.contain('imported 12 readings of 4 series')
    expect((await did('signal export copy')).trim().split('\n').slice(1)).to.have.members(await exported({}))
  })

  it('takes a line of Docker, and refuses to erase by a label that was folded', async () => {
    const token = (await did('signal add docker --push --series --keep 1y -q')).trim()
    const label = `image.description=${'x'.repeat(250)}`
    const tags = `a.${label},b.${label},com.docker.compose.service=web,container_name=web-1`
    const body = `docker_container_status,${tags} started_at=1700000000123456789i ${START_S}\nair,room=bed c=1 ${START_S}`
    const headers = { authorization: `Token ${token}` }
    expect((await open('/write?precision=s', { method: 'POST', headers, body })).status).to.equal(204)
    const refused = await stage.kairos('one', ['signal', 'erase', 'docker', '--yes', '--where', `b.${label}`])
    expect(refused.stderr).to.contain('within labels_hash')
    expect(await did('signal erase docker --yes --where room=bed')).to.contain('erased 1 reading')
  })

  it('proves one series, without the readings of another', async () => {
    const { sites } = await proved({ where: KITCHEN })
    expect(sites.map(({ series, readings, outside }) => [series, readings, outside])).to.deep.equal([
      ['field=heat,measurement=air,room=kitchen', 3, null],
    ])
  })

  it('names no other series in a proof, and cannot leave out or rename a chosen one', async () => {
    const file = await proofOf({ where: { room: 'kitchen' } })
    expect(Buffer.from(file).includes('freezer')).to.equal(false)
    const proof = decodeProof(file)
    expect(proof.names).to.have.length(2)
    const outcomeWith = (names, segments = [...proof.segments.values()]) =>
      verified(
        Buffer.concat([
          encodeFrame({ ...proof, names }, segments.length),
          ...segments.map((one) => encodeSegment(one)),
        ]),
      ).then(
        () => 'valid',
        ({ message }) => message,
      )
    expect(await outcomeWith(proof.names)).to.equal('valid')
    expect(await outcomeWith([proof.names[0]], [...proof.segments.values()].slice(0, 1))).to.include(
      'name of a series is missing',
    )
    expect(await outcomeWith(proof.names.map((name) => name.replace('air', 'oil')))).to.include(
      'name of a series is missing',
    )
    expect(await outcomeWith([...proof.names, 'room=kitchen'])).to.include('does not belong')
  })

  it('keeps the segment that a stamp needs, so that a proof has the time of the stamp', async () => {
    await stage.did('one', ['task', 'run', 'stamp readings'])
    expect((await push(linesOf(1))).status).to.equal(204)
    const [whole, old] = [await proved({}), await proved({ where: KITCHEN, to: 1000 * (START_S + HOUR_S) })]
    expect(old.recordedByMs).to.be.below(whole.recordedByMs)
  })

  it('gives kept readings a longer time, and the secret stays', async () => {
    expect(await did('signal set home --keep 90d')).to.contain('gave 2 kept segments the longer time')
    expect((await push(linesOf(2))).status).to.equal(204)
    const { pins } = await (await callApi(stage, 'one', '/api/v1/pins')).json()
    const segments = pins.filter(({ name }) => name === 'readings/home/one.parquet')
    expect(segments).to.not.have.length(0)
    for (const { expires } of segments) expect(new Date(expires).getTime()).to.be.above(Date.now() + 89 * 86_400_000)
  })

  it('erases a span of some series, and a proof shows that', async () => {
    const said = await did(`signal erase home --from ${iso(0.1)} --to ${iso(2)} --where room=kitchen --yes`)
    expect(said).to.match(/^erased 10 readings of home from one\n[^]*backups/)
    expect(await exported({ where: KITCHEN })).to.have.length(4)
    expect(await exported({ where: { room: 'freezer' } })).to.have.length(18)
    const { erasures, sites } = await proved({ where: { room: 'kitchen' } })
    expect([erasures.map(({ readings }) => readings), sites.map(({ readings }) => readings)]).to.deep.equal([
      [10],
      [4, 4],
    ])
  })

  it('reads only the chosen field after a change of its options, with the same secret', async () => {
    await did('signal set home --field wet')
    expect((await push(linesOf(3))).status).to.equal(204)
    await did('signal set home --unset field')
    expect((await push(linesOf(4))).status).to.equal(204)
    const counts = ['wet', 'heat'].map(
      async (field) => (await exported({ where: { field }, from: Date.parse(iso(3)) })).length,
    )
    expect(await Promise.all(counts)).to.deep.equal([12, 6])
  })

  it('lets a token read only the series with its tag', async () => {
    const token = (await did('token create guest --allow readings.read:home --where room=kitchen -q')).trim()
    const headers = { authorization: `Bearer ${token}` }
    for (const path of ['export', 'chart', 'series', 'comparison', 'proof']) {
      const ask = (params) => open(`/api/v1/readings/home/${path}?${query(params)}`, { headers })
      const asked = [{ where: KITCHEN }, { where: { room: 'freezer' } }, { where: {} }, {}]
      const answers = await Promise.all(asked.map(ask))
      expect(
        answers.map(({ status }) => status),
        path,
      ).to.deep.equal([200, 403, 403, 403])
      expect((await answers[3].json()).error.hint, path).to.include('--where')
      if (path !== 'proof')
        expect(await answers[0].text(), path)
          .to.include('kitchen')
          .and.not.include('freezer')
    }
    const invited = await stage.kairos('one', 'invite --role light --allow readings.read:home/room=kitchen/'.split(' '))
    expect(invited.stderr).to.include('cannot enforce')
  })

  it('shows all digits of a meter’s reading', async () => {
    const at = START_S + 30 * HOUR_S
    await push(`air,room=kitchen heat=12345.678 ${at}\nair,room=kitchen heat=1234567.8 ${at + 60}`)
    expect(await did(`signal home --from ${iso(30)} --where field=heat`)).to.match(/ 12345\.678 .* 1234567\.8\n/)
  })

  it('answers more remote reads than it runs at once', async () => {
    await push(`air,room=kitchen heat=1 ${Math.floor(Date.now() / 1000) - 60}`)
    const answers = await Promise.all(Array.from({ length: 40 }, () => readRemotely(stage, 'one', { signal: 'home' })))
    for (const answer of answers) expect(answer.toString()).to.contain('kitchen')
  })

  it('proves that a whole series has been erased', async () => {
    await did('signal erase home --where room=freezer --yes')
    expect(await did('signal series home --where room=freezer')).to.include('home has no series with room=freezer.')
    const file = stage.path('freezer.proof')
    expect(await did(`signal prove home --where room=freezer -o ${file}`)).to.match(
      /^saved 0 readings[^]*erased 27 readings/,
    )
    expect(await did(`signal verify ${file}`)).to.include('27 readings of one')
    expect((await push(`air,room=attic heat=1 ${START_S}`)).status, 'its place is free').to.equal(204)
  })
})
