import { readFileSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { expect } from 'chai'
import { Operators } from '../helpers/chain/operators.ts'
import { eventually } from '../helpers/processes.ts'
import { PushedWaves, wanderingMains } from '../helpers/sensing/pushed-waves.ts'

const OWNERS = ['alpha', 'beta', 'gamma']
/** The light node belongs to alpha. */
const NODES = [...OWNERS, 'probe']
const SITES = ['probe', 'beta', 'gamma']

const shipped = (path: string): string =>
  readFileSync(new URL(`../../bootstrap/monitoring/${path}`, import.meta.url), 'utf8')
const PANEL = JSON.parse(shipped('grafana/kairos.json')).panels.find(({ title }) => title === 'T_global')
const RULE = /alert: KairosMeshNotLocked\n +expr: (.*) == 0\n/.exec(shipped('alerts.yml'))![1]!

const brief = (source: string, value: number | string, isLocked: boolean): string =>
  `${source} ${Number(value).toFixed(2)} ${isLocked ? 'locked' : 'not locked'}`
const ofValue = (tGlobal) => tGlobal && brief(tGlobal.source, tGlobal.value, tGlobal.isLocked)

/** Reads the first T_global in a text. The sensors may go by the name of their signal. */
function ofText(text: string, pattern: RegExp): string {
  const { source, value, lock } = pattern.exec(text)?.groups ?? {}
  return source === undefined ? text : brief(source === 'clocks' ? source : 'sensors', value!, lock === 'locked')
}
const LOCK = '(?<lock>locked|not locked)'
const SOURCE = '(?<source>clocks|sensors|mains|signal)'
const VALUE = '(?<value>\\d\\.\\d\\d)'
const SENTENCE = new RegExp(`T_global:? +(?:agreed )?${VALUE} of the ${SOURCE}, ${LOCK}`)
const COLUMNS = new RegExp(`${VALUE} +${SOURCE} ${LOCK}`)
const SCREEN = new RegExp(`^Comparing the .*?${SOURCE}[^]*?T_global +${VALUE} +${LOCK}`)
const STATUS = new RegExp(`T_global:? +${VALUE}, from the .*?${SOURCE}.*?: ${LOCK}`)

// All times in this file are virtual.
describe('the headline of three owners', function () {
  this.timeout(3_600_000)
  let mesh: Operators
  let sensors: PushedWaves
  let proofs = 0
  let firstEpochs: Record<string, number> = {}
  const did = (name: string, ...words: string[]) => mesh.stage.did(name, words)
  const json = (name: string, ...words: string[]) => mesh.stage.json<any>(name, words)
  const measure = (...names: string[]) =>
    sensors.start(Object.fromEntries(names.map((name) => [name, wanderingMains(1.7e9, 0)])))

  before(async () => {
    mesh = await Operators.open()
    sensors = new PushedWaves(mesh.stage, 160)
    const run = (name: string) => mesh.run(name, { KAIROS_SIGNAL_SOURCE: 'none' })
    await mesh.found(OWNERS, 1000, [], '--idle-epoch', '60s')
    await Promise.all(OWNERS.map(run))
    await mesh.join('probe', 'alpha', 'light')
    await run('probe')
  })
  after(async () => {
    await sensors.stop()
    await mesh.close()
  })

  /** Evaluates `max by (source) (METRIC)` as Prometheus would for one node. */
  function evaluate(expression: string, metrics: string): [source: string, value: number] {
    const name = /^max by \(source\) \((\w+)\)$/.exec(expression)![1]
    const samples = [...metrics.matchAll(new RegExp(`^${name}\\{source="(\\w+)"\\} (.*)$`, 'gm'))]
    expect(samples, name).to.have.length(1)
    return [samples[0]![1]!, Number(samples[0]![2])]
  }

  async function readPlaces(name: string): Promise<Record<string, string>> {
    const [status, metrics] = [await json(name, 'status'), await mesh.metrics(name)]
    const [[source, value], [, locked]] = PANEL.targets.map(({ expr }) => evaluate(expr, metrics))
    const [ruleSource, ruleValue] = evaluate(RULE, metrics)
    const { overview, tGlobal } = await json(name, 'coherence')
    const snapshot = await json(name, 'memory', 'snapshot')
    const queried = await did(name, 'query', 'coherence', '--columns', 't_global,made-from,locked')
    const proof = mesh.stage.path(`${++proofs}.proof`)
    await did(name, 'epoch', 'export', 'latest', '-o', proof)
    const verify = ['epoch', 'verify', proof, '--genesis', mesh.stage.path('genesis')]
    return {
      coherence: ofText(await did(name, 'coherence'), SCREEN),
      'coherence --json': ofValue(tGlobal),
      'the page': brief(overview.source, overview.signed.tGlobal, overview.signed.isLocked),
      history: ofText(await did(name, 'coherence', 'history', '--limit', '1'), COLUMNS),
      'history --json': ofValue((await json(name, 'coherence', 'history')).points.at(-1).tGlobal),
      status: ofText(await did(name, 'status'), STATUS),
      'status -l': ofText(await did(name, 'status', '-l'), SENTENCE),
      'status --json': ofValue(status.tGlobal),
      'the chain in status --json': ofValue(status.chain.tGlobal),
      'epoch ls': ofText(await did(name, 'epoch', 'ls', '--limit', '1'), COLUMNS),
      'epoch show': ofText(await did(name, 'epoch', 'show'), SENTENCE),
      'epoch verify': ofText(await did(name, ...verify), SENTENCE),
      query: ofText(queried.replace(/yes$/m, 'locked').replace(/no$/m, 'not locked').replace(/s +/g, 's '), COLUMNS),
      snapshot: ofValue(snapshot.tGlobal),
      'memory show': ofText(await did(name, 'memory', 'show', snapshot.cid), SENTENCE),
      dashboard: brief(source, value, locked === 1),
      'alert rule': brief(ruleSource, value, ruleValue !== 0),
    }
  }

  /** Waits until every node has this headline, and then compares all places on two owners and on the light node. */
  async function expectEverywhere(wanted: string): Promise<void> {
    for (const name of NODES) {
      const has = async () => ofValue((await mesh.call<any>(name, 'coherence')).data.tGlobal) === wanted
      await eventually(`${name} has ${wanted}`, has, 300_000)
    }
    // The history has a point for each period.
    await delay(3000)
    for (const name of ['alpha', 'probe']) {
      const places = await readPlaces(name)
      expect(places, name).to.deep.equal(Object.fromEntries(Object.keys(places).map((place) => [place, wanted])))
    }
    firstEpochs = { [wanted]: (await json('alpha', 'status')).tGlobal.epoch, ...firstEpochs }
  }

  async function expectNoSensors(): Promise<void> {
    for (const name of NODES) {
      await eventually(`${name} knows of no sensor`, async () => (await json(name, 'status')).global === null, 120_000)
      expect(await mesh.metrics(name)).not.to.match(
        /^kairos_(global_|mesh_(magnitude|collapsed)|coherence_(mag|coll))/m,
      )
      expect(await json(name, 'epoch', 'show')).to.include({ t: null, collapsed: null, decision: null })
      const isForgotten = async () => (await did(name, 'coherence')).includes('because no node has a sensor')
      await eventually(`${name} has forgotten the signal`, isForgotten, 120_000)
    }
  }

  it('is that of the clocks in a mesh without sensors, which have no value anywhere', async () => {
    await expectEverywhere('clocks 1.00 locked')
    await expectNoSensors()
    expect(await did('probe', 'coherence', 'history', '--from', '1h')).to.match(/ 1\.00 .* clocks$/m)
    expect(await did('alpha', 'journal', 'ls', '--kind', 'event', '--json')).not.to.include('"collapse"')
    const { nodes } = await json('alpha', 'memory', 'show', (await json('alpha', 'memory', 'snapshot')).cid)
    expect(nodes.map(({ name }) => name)).to.have.members(NODES)
    for (const node of nodes) expect(node).to.include({ source: 'clocks', value: 1 }).and.have.property('ageMs')
  })

  it('stays with one site among three owners, whose sensor is shown below it', async () => {
    await measure('probe')
    await eventually('the site is signed', async () => (await json('beta', 'epoch', 'show')).t !== null, 120_000)
    await expectEverywhere('clocks 1.00 locked')
    expect(await did('beta', 'coherence')).to.match(/until operators with two thirds[^]*^sensors +0\.\d\d +not locked/m)
  })

  it('is that of the sensors once they are everywhere', async () => {
    await measure('beta', 'gamma')
    await expectEverywhere('sensors 1.00 locked')
  })

  it('stays that of the sensors during a blackout', async () => {
    sensors.waves.clear()
    await expectEverywhere('sensors 0.00 not locked')
    const from = new Date().toISOString()
    await delay(60_000)
    await expectEverywhere('sensors 0.00 not locked')
    // The healthy clock of a site must not stand in for its silent sensor.
    expect((await json('probe', 'status')).tSync).to.equal(null)
    expect((await json('probe', 'memory', 'snapshot')).tSync).to.equal(null)
    expect(await did('probe', 'coherence', 'history', '--from', from)).not.to.include('clocks')
  })

  it('returns to the clocks after the last signal is removed, even while the cell of a light site is away', async () => {
    for (const name of ['beta', 'gamma']) await did(name, 'signal', 'rm', 'mains')
    await mesh.end('alpha')
    await did('probe', 'signal', 'rm', 'mains')
    await mesh.end('probe')
    for (const name of ['probe', 'alpha']) await mesh.run(name, { KAIROS_SIGNAL_SOURCE: 'none' })
    await expectEverywhere('clocks 1.00 locked')
    await expectNoSensors()
    for (const name of SITES) {
      const isQuiet = async () => !/mains|island|voltage|frequency|sites/.test(await did(name, 'alert', 'ls'))
      await eventually(`${name} has no alert about the signal`, isQuiet, 600_000)
    }
  })

  it('is shown for each past epoch as it was', async () => {
    for (const [headline, height] of Object.entries(firstEpochs))
      expect(ofValue((await json('beta', 'epoch', 'show', `${height}`)).tGlobal)).to.equal(headline)
  })
})
