import { expect } from 'chai'
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, readlinkSync } from 'node:fs'
import { rm, symlink } from 'node:fs/promises'
import { eventually, Stage } from '../../helpers/processes.ts'

const HAS_SCRIPT = process.platform === 'linux' && spawnSync('script', ['--version']).status === 0

;(HAS_SCRIPT ? describe : describe.skip)('a signal from a serial port', () => {
  let stage: Stage
  let pid: number
  const devices = []
  before(async () => {
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test,small'])
    pid = (await stage.runApart('one')).child.pid
  })
  after(async () => {
    await stage.close()
    for (const device of devices) device.kill('SIGKILL')
  })

  /** A pseudo-terminal stands for the device, and a link for its stable name. */
  async function plugIn() {
    const device = spawn('script', ['--quiet', '--command', 'tty; exec sleep 600', '/dev/null'])
    devices.push(device)
    const name = String((await once(device.stdout, 'data'))[0]).trim()
    device.stdout.resume()
    await rm(stage.path('sensor'), { force: true })
    await symlink(name, stage.path('sensor'))
    return device
  }
  const inputOf = async (name: string) => (await stage.json('one', ['signal', name])).input
  const add = (name: string, port: string, ...flags: string[]) =>
    stage.kairos('one', ['signal', 'add', name, '--serial', port, '--level', ...flags])
  const isOpen = () =>
    readdirSync(`/proc/${pid}/fd`).some((fd) => {
      try {
        return readlinkSync(`/proc/${pid}/fd/${fd}`).startsWith('/dev/pts/')
      } catch {
        return false
      }
    })

  it('reads lines, counts bad ones, comes back after the device was unplugged, and closes the port', async () => {
    expect((await add('heat', stage.path('sensor'))).code).to.equal(0)
    await eventually('the port is missed', async () => /not plugged in/.test((await inputOf('heat')).problem))
    expect((await add('again', stage.path('sensor'))).stderr).to.include('heat already reads')
    for (const round of [1, 2]) {
      const device = await plugIn()
      await eventually('the port is open', async () => !/cannot read/.test((await inputOf('heat')).problem))
      device.stdin.write('\r\n21.5\r\nbooting\r\n')
      await eventually('both lines are counted', async () => {
        const { readings, bad } = await inputOf('heat')
        return readings === round && bad === round
      })
      if (round === 2) break
      await rm(stage.path('sensor'))
      device.kill('SIGKILL')
      await eventually('the device is gone', async () => /cannot read/.test((await inputOf('heat')).problem))
    }
    await add('alias', readlinkSync(stage.path('sensor')))
    await eventually('another name is refused', async () => /another signal/.test((await inputOf('alias')).problem))
    await stage.did('one', ['signal', 'rm', 'alias'])
    expect(isOpen()).to.equal(true)
    await stage.did('one', ['signal', 'rm', 'heat'])
    await eventually('the port is closed', async () => !isOpen())
  })

  it('opens nothing but a port, and only for the owner', async () => {
    await add('file', stage.path('one', 'config.yaml'))
    await eventually('the file is refused', async () => /not a serial port/.test((await inputOf('file')).problem))
    const token = (await stage.did('one', ['token', 'create', 'sensor', '--allow', 'signal.write', '-q'])).trim()
    expect((await add('other', stage.path('other'), '--token', token)).stderr).to.include('E_SIGNAL_SERIAL')
  })
})
