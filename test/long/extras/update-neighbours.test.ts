import { mkdir, readdir, writeFile } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { expect } from 'chai'
import { version } from '../../../node/base/host/version.ts'
import { testUpdate } from '../../faults/extras/update-released.ts'
import { eventually, type RunningProcess } from '../../helpers/processes.ts'
import * as readings from '../../helpers/sensing/kept-readings.ts'
import type { UpdateCell } from '../../helpers/update-cell.ts'
import { makeRelease, makeSigners } from '../../helpers/update-releases.ts'

const WORK_PAUSE_MS = 3000
/** A site, a device and a tenant try again at growing intervals. */
const RETRY_MS = 600_000

/** A site, a device and a host stay on the last release while their cell updates, and are upgraded afterwards. */
function withNeighbours(opened: () => { cell: UpdateCell; bin: string }): void {
  const running = new Map<string, RunningProcess>()
  const made = { readings: [] as readings.Pair[], files: [] as string[], pins: [] as string[] }
  let [cell, bin]: [UpdateCell, string] = [] as never
  let working: Promise<void> | undefined
  let isOver = false
  const did = (node: string, line: string, input?: string) => cell.stage.did(node, line.split(' '), { bin, input })

  async function join(name: string, invitation: string): Promise<void> {
    const ticket = (await did('c', `invite ${invitation} -q`)).trim()
    await did(name, `join ${ticket} --name ${name} --profile test -q`)
    running.set(name, await cell.stage.runApart(name, [], { bin, env: readings.QUICK_HAND_IN }))
  }

  async function work(): Promise<void> {
    const round = made.files.length / 2
    const batch = readings.someReadings(Date.now() - 86_400_000 + 20_000 * round, 10)
    expect((await readings.pushLines(cell.stage, 'site', 'level', batch)).status).to.equal(204)
    made.readings.push(...batch)
    for (const node of ['a', 'device']) {
      await writeFile(cell.stage.path(`${node}-notes`, `${node}-${round}`), `${round}`)
      made.files.push(`${node}-${round}`)
    }
  }

  async function pin(text: string): Promise<void> {
    const cid = (await did('a', 'add -Q -', text)).trim()
    await did('a', `pin add ${cid} --replication ${cell.names.length} --with friend`)
    made.pins.push(cid)
  }

  async function untilAllIsKept(): Promise<void> {
    const { stage, names } = cell
    const until = (what: string, look: () => Promise<boolean>) => eventually(what, look, RETRY_MS)
    const stored = () => readings.storedReadings(stage, 'c', 'level/site', bin)
    await until('the cell has the readings', async () => (await stored()).length >= made.readings.length)
    expect(await stored()).to.deep.equal(made.readings)
    for (const node of ['a', 'device']) {
      const files = async () => (await readdir(stage.path(`${node}-notes`))).filter((name) => !name.startsWith('.'))
      await until(`${node} has the files`, async () => (await files()).length >= made.files.length)
      expect(await files()).to.have.members(made.files)
    }
    await until('the host has the folder', async () => /friend.*held/.test(await did('a', 'folder status notes')))
    for (const cid of made.pins)
      await until(`all have ${cid}`, async () => {
        const status = (await stage.kairos('c', ['pin', 'status', cid], { bin })).stdout
        return /friend.*held/.test(status) && names.every((name) => RegExp(`\\b${name} .*pinned`, 'i').test(status))
      })
  }

  before(async () => {
    ;({ cell, bin } = opened())
    await Promise.all([
      join('site', '--role light --allow default signal.keep'),
      join('device', '--role light'),
      join('friend', '--cell friend'),
    ])
    const { peerId } = await cell.stage.json<{ peerId: string }>('friend', ['id'], { bin })
    await did('c', `validators move operator --name friend --cell friend --weight 1 --member ${peerId}`)
    const { cell: home } = await cell.get<{ cell: string }>('c', 'id')
    // Without a long retention, a copy that is released by mistake is gone before the test looks.
    await eventually('it hosts', () =>
      did('friend', `host allow ${home} --space 100MiB --retain 1s`).catch(() => false),
    )
    await did('site', 'signal add level --push --level --keep 30d')
    await mkdir(cell.stage.path('a-notes'))
    await did('a', `folder add ${cell.stage.path('a-notes')} --name notes --with friend`)
    await did('a', 'folder share notes device --yes')
    await did('device', `folder join notes ${cell.stage.path('device-notes')}`)
    await pin('before the update')
    await work()
    await untilAllIsKept()
    working = (async () => {
      while (!isOver) await work().then(() => delay(WORK_PAUSE_MS))
    })()
  })
  afterEach(function () {
    if (this.currentTest!.isFailed()) isOver = true
  })

  it('collects no copy while a site, a device and a host still run the last release', async () => {
    await pin('after the update')
    isOver = true
    await working
    for (const node of [...cell.names, ...running.keys()]) await did(node, 'repo gc')
    expect(await did('friend', `pin status ${made.pins[0]}`)).to.match(/\bfriend +pinned/)
  })

  it('gets every reading, file and copy by itself once they are upgraded', async () => {
    for (const [name, old] of running) {
      await old.stop()
      await cell.stage.runApart(name, [], { env: readings.QUICK_HAND_IN })
    }
    await untilAllIsKept()
  })
}

for (const size of [2, 3] as const)
  testUpdate(async (keys) => makeRelease(await makeSigners(keys), version().version), { size, around: withNeighbours })
