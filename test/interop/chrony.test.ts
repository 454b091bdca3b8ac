import { expect } from 'chai'
import { clockOff } from '../helpers/cell/cell-faults.ts'
import { chronyOffsetMs } from '../helpers/servers/chrony.ts'
import { freePort } from '../helpers/ports.ts'
import { Stage } from '../helpers/processes.ts'

describe('chronyd as a client of the SNTP server', () => {
  let stage, port
  const run = (env) => stage.runApart('one', [], { env: { KAIROS_TIME_SNTP_LISTEN: `127.0.0.1:${port}`, ...env } })
  beforeEach(async () => {
    stage = await Stage.open()
    port = await freePort()
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
  })
  afterEach(() => stage.close())

  it('reads the time of a mesh that is a minute ahead of this machine', async () => {
    await run({ KAIROS_TIME_HOST_ERROR_MS: '5', ...clockOff(1) })
    expect(await chronyOffsetMs(port, stage.path())).to.be.closeTo(60_000, 100)
  })

  it('refuses a server for whose distance from UTC nobody vouches', async () => {
    await run({})
    expect(await chronyOffsetMs(port, stage.path())).to.equal(undefined)
  })
})
