import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { delimiter, join } from 'node:path'
import { expect } from 'chai'
import { freePort } from '../helpers/ports.ts'
import { eventually, Stage } from '../helpers/processes.ts'
import { Receiver } from '../helpers/servers/receiver.ts'

const PROGRAM = (process.env['PATH'] ?? '')
  .split(delimiter)
  .flatMap((folder) => ['alertmanager', 'prometheus-alertmanager'].map((name) => join(folder, name)))
  .find((path) => existsSync(path))

describe('Alertmanager as a channel', () => {
  let stage, receiver, child, url
  before(async () => {
    if (PROGRAM === undefined) throw new Error('Alertmanager is missing: install the package prometheus-alertmanager')
    stage = await Stage.open()
    receiver = await Receiver.open()
    const route = { receiver: 'hook', group_by: ['alertname'], group_wait: '1s', group_interval: '1s' }
    const receivers = [{ name: 'hook', webhook_configs: [{ url: `${receiver.url}/grouped` }] }]
    await writeFile(stage.path('am.yml'), JSON.stringify({ route, receivers }))
    const address = `127.0.0.1:${await freePort()}`
    const flags = [`--config.file=${stage.path('am.yml')}`, `--storage.path=${stage.path('am')}`]
    child = spawn(PROGRAM, [...flags, `--web.listen-address=${address}`, '--cluster.listen-address='], {
      stdio: 'ignore',
    })
    url = `http://${address}`
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    await stage.run('one', { KAIROS_WATCH_FOR_S: '1' })
    await eventually('Alertmanager is ready', async () => (await fetch(`${url}/-/ready`).catch(() => undefined))?.ok)
  })
  after(async () => {
    if (child?.kill()) await once(child, 'exit')
    await stage?.close()
    receiver?.close()
  })

  const did = (line) => stage.did('one', line.split(' '))
  const stalled = (path) =>
    receiver
      .at(path)
      .map(({ body }) => JSON.parse(body))
      .filter(({ groupLabels }) => groupLabels.alertname === 'stalled')

  it('accepts, groups and resolves our alerts, and its webhook has the fields of ours', async () => {
    await did(`channel add pager --alertmanager ${url}`)
    await did(`channel add direct --webhook ${receiver.url}/direct`)
    await did('alerts to pager direct')
    for (const name of ['heat', 'door']) {
      const signal = await stage.json('one', ['signal', 'add', name, '--push', '--level', '--times', 'utc'])
      // A sensor whose pace is unknown would get an hour before it stalls.
      const body = [3, 2, 1, 0].map((ago) => `t v=${ago} ${Date.now() - 1000 * ago}000000`).join('\n')
      await fetch(signal.url, { method: 'POST', body, headers: { authorization: `Token ${signal.token}` } })
    }
    const group = await eventually('both are in one group', async () =>
      stalled('/grouped').find(({ alerts }) => alerts.length === 2),
    )
    expect(group.alerts.map(({ labels }) => labels.id)).to.have.members(['stalled/heat', 'stalled/door'])
    const [ours] = stalled('/direct')
    expect(Object.keys(group)).to.include.members(Object.keys(ours))
    expect(ours.alerts[0]).to.have.keys(Object.keys(group.alerts[0]))
    for (const name of ['heat', 'door']) await did(`signal rm ${name}`)
    await eventually('the group is resolved', async () => stalled('/grouped').at(-1).status === 'resolved')
    const active = await (await fetch(`${url}/api/v2/alerts?filter=alertname%3Dstalled`)).json()
    expect(active).to.eql([])
  })
})
