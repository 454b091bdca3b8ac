import { setTimeout as delay } from 'node:timers/promises'
import { expect } from 'chai'
import { eventually } from '../helpers/processes.ts'
import { certify, rootsOf } from '../helpers/servers/swtpm.ts'
import { LONGEST_BOOT_MS, Machine } from './machine.ts'

/** These are the colours `--ground`, `--surface` and `--good` of the page. Only a page that has signed in shows the last. */
const COLOURS = [0xf6_f6_f3, 0xff_ff_ff, 0x1d_6f_43]
const LOOK_MS = 5000

function coloursOf(pixels: Buffer): Set<number> {
  const colours = new Set<number>()
  for (let at = 0; at < pixels.length; at += 3) colours.add(pixels.readUIntBE(at, 3))
  return colours
}

describe('the kiosk', () => {
  let machine: Machine

  before(async () => {
    machine = new Machine('kiosk-machine')
    await machine.writeImage('kiosk/kairos-kiosk-x64.raw')
    await machine.allowOperator()
    await certify(machine.path('tpm'), machine.path('maker'))
  })

  after(() => machine.cutPower())

  it('asks for a ticket, and founds a mesh over SSH instead', async () => {
    await machine.powerOn({ hasScreen: true })
    await machine.shows(/^ssh key .*\s+state +Waiting for a ticket/m)
    await eventually('SSH', () => machine.ssh('true').catch(() => undefined), LONGEST_BOOT_MS)
    await machine.ssh('kairos init --name hall')
    await machine.shows(/^state +ready/m)
  })

  it('shows the page on its screen', async () => {
    const showsPage = async () => {
      await delay(LOOK_MS)
      const colours = coloursOf(await machine.screenshot())
      return COLOURS.every((colour) => colours.has(colour))
    }
    await eventually(`the page in ${machine.path('screen.png')}`, showsPage, LONGEST_BOOT_MS)
    expect(await machine.ssh('systemctl is-active kiosk')).to.equal('active')
  })

  it('says how it is updated', async () => {
    expect(await machine.ssh('kairos update')).to.match(/^appliance: .*system-kiosk-x64\.tar/ms)
  })

  it('is attested by its TPM', async () => {
    await machine.ssh('kairos attest hall --accept --roots -', await rootsOf(machine.path('maker')))
    expect(await machine.ssh('kairos attest hall')).to.include('hall')
  })

  it('keeps the node stopped until the operator starts it', async () => {
    await machine.ssh('appliance stop')
    await machine.shows(/^state +The node is stopped/m)
    expect(await machine.ssh('systemctl show --value -p ActiveState kairos')).to.equal('inactive')
    await machine.ssh('appliance start')
    await machine.shows(/^state +ready/m)
  })
})
