import { expect } from 'chai'
import { Checkout } from '../helpers/checkout.ts'
import { freePort } from '../helpers/ports.ts'
import { eventually, LONGEST_START_MS, Stage, type RunningProcess } from '../helpers/processes.ts'
import { handedIn, pushLines, QUICK_HAND_IN, someReadings } from '../helpers/sensing/kept-readings.ts'

const START_MS = Date.UTC(2025, 5, 1)
const FIRST_FIVE = '--to 2025-06-01T00:00:05Z --yes'

describe('kept readings, while a cell is upgraded from 0.5.0', function () {
  this.timeout(4 * LONGEST_START_MS)
  let checkout: Checkout | undefined
  let stage: Stage
  let second: RunningProcess
  const old = new Set(['second', 'site'])
  const binOf = (node: string) => (old.has(node) ? { bin: checkout!.bin } : {})
  const did = (node: string, line: string) => stage.did(node, line.split(' '), binOf(node))
  const tried = (node: string, line: string) => stage.kairos(node, line.split(' '), binOf(node))
  const run = (node: string) => stage.runApart(node, [], { ...binOf(node), env: QUICK_HAND_IN })
  const rowsIn = (csv: string): number => csv.trim().split('\n').length - 1
  async function push(fromS: number): Promise<void> {
    expect((await pushLines(stage, 'site', 'heat', someReadings(START_MS + 1000 * fromS, 10))).status).to.equal(204)
    await handedIn(stage, 'site')
  }

  before(async function () {
    checkout = await Checkout.of('0d9f658')
    if (checkout === undefined) return this.skip()
    stage = await Stage.open()
    const listen = async () => `--profile test --listen /ip4/127.0.0.1/tcp/${await freePort()}`
    await did('second', `init --name second ${await listen()}`)
    second = await run('second')
    for (const [node, role] of [
      ['first', 'full'],
      ['site', 'light'],
    ]) {
      await did(
        node,
        `join ${(await did('second', `invite --role ${role} -q`)).trim()} --name ${node} ${await listen()}`,
      )
      await run(node)
    }
    await did('site', 'signal add heat --push --level --keep 30d')
    await push(0)
  })
  afterEach(function () {
    stage?.tested(this.currentTest)
  })
  after(async () => {
    await stage?.close()
    await checkout?.remove()
  })

  it('are proved so that 0.5.0 can verify them', async () => {
    const file = stage.path('before.proof')
    const { checkpoint } = JSON.parse(await did('first', `signal prove heat -o ${file} --json`))
    expect(await did('site', `signal verify ${file} --checkpoint ${checkpoint}`)).to.include('site')
  })

  it('are neither erased nor lengthened until the last full node is upgraded', async () => {
    for (const line of [`signal erase heat ${FIRST_FIVE}`, 'signal set heat --keep 60d --site site'])
      expect((await tried('first', line)).stderr).to.match(/E_MEMBER_OUTDATED[^]*second|second[^]*E_MEMBER_OUTDATED/)
    expect(rowsIn(await did('second', 'signal export heat'))).to.equal(10)
  })

  it('are erased afterwards, while their site goes on with 0.5.0 and shows nothing that was erased', async () => {
    await second.stop()
    old.delete('second')
    await run('second')
    const erase = async () => (await tried('first', `signal erase heat ${FIRST_FIVE}`)).stdout
    expect(await eventually('the cell erases', erase)).to.include('erased 5 readings')
    await did('first', 'signal set heat --keep 60d --site site')
    await push(100)
    expect(rowsIn(await did('first', 'signal export heat'))).to.equal(15)
    expect(await tried('site', 'signal export heat --partial')).to.include({ stdout: '' })
    const file = stage.path('after.proof')
    expect(await did('first', `signal prove heat -o ${file}`)).to.match(/^saved 15 readings[^]*erased 5 readings/)
    expect(await did('first', `signal verify ${file}`)).to.include('5 readings of site')
  })
})
