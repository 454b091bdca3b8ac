import { expect } from 'chai'
import { eventually, LONGEST_START_MS, Stage } from '../../../helpers/processes.ts'
import { Receiver } from '../../../helpers/servers/receiver.ts'

// test/long/extras/alerts.test.ts follows a cell of three through the loss of its leader and of its majority.
describe('alerts of one node', function () {
  this.timeout(LONGEST_START_MS)
  let stage: Stage
  let receiver: Receiver
  const did = (line) => stage.did('one', line.split(' '))
  const json = (line) => stage.json('one', line.split(' '))
  const told = (id) =>
    receiver
      .at('/hook')
      .map(({ body }) => JSON.parse(body))
      .filter(({ commonLabels }) => commonLabels.id === id)
  const statuses = (id) => told(id).map(({ status }) => status)
  const until = (id, status) => eventually(`${id} is ${status}`, async () => statuses(id).includes(status))

  before(async () => {
    stage = await Stage.open()
    receiver = await Receiver.open()
    await did('init --name one --profile test')
    await stage.run('one', { KAIROS_WATCH_FOR_S: '2' })
  })
  after(async () => {
    await stage.close()
    receiver.close()
  })

  it('routes alerts only to a channel that accepts its test, and never shows its URL', async () => {
    await did(`channel add ops --webhook ${receiver.url}/hook/secret`)
    receiver.answer = (response, { url }) => response.writeHead(url.startsWith('/hook') ? 500 : 200).end()
    const refused = await stage.kairos('one', ['alerts', 'to', 'ops'])
    expect(refused.code).to.equal(2)
    expect(refused.stderr).to.contain('answered 500').and.not.contain('secret')
    expect((await json('alerts')).to).to.eql([])
    receiver.answer = (response) => response.end()
    expect(await did('alerts to ops')).to.contain('Alerts go to ops.')
    expect((await did('channel ls --json')) + (await did('doctor --json').catch(String))).to.not.contain('/hook/secret')
  })

  it('tells a stalled signal once, unless it is silenced', async () => {
    const now = Math.floor(Date.now() / 1000)
    await did('alerts silence stalled/door --for 1h')
    // The door falls silent first, so it has stalled by the time that the other alert is told.
    for (const name of ['door', 'heat']) {
      const { url, token } = await json(`signal add ${name} --push --level --times utc`)
      const body = [3, 2, 1, 0].map((ago) => `t v=${ago} ${now - ago}000000000`).join('\n')
      await fetch(url, { method: 'POST', body, headers: { authorization: `Token ${token}` } })
    }
    await until('stalled/heat', 'firing')
    expect(await did('alerts')).to.match(/stalled\/door +silenced +door: no readings arrive from one/)
    expect((await stage.kairos('one', ['forecast', 'heat', '--for', '1h'])).stderr).to.contain('at least 12 readings')
    expect((await json('alerts')).alerts.find(({ id }) => id === 'stalled/heat')).to.deep.include({
      action: 'kairos signal heat',
      actions: [{ verb: 'signal', args: ['heat'], on: 'here' }],
    })
    expect(statuses('stalled/door')).to.eql([])
    await did('tasks run roll-up')
    expect(await did('rollups --signal heat')).to.include('MEAN')
  })
})
