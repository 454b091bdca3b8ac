import assert from 'node:assert/strict'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { eventually } from '../helpers/processes.ts'
import { found, join, linkOf, withInternet, type Host } from './harness/index.ts'

const fileOn = (host: Host): string => `${host.path}-docs/report`

async function share(desk: Host, laptops: Host[]): Promise<void> {
  mkdirSync(`${desk.path}-docs`)
  writeFileSync(fileOn(desk), 'first')
  await desk.did(['folder', 'add', `${desk.path}-docs`, '--name', 'docs'])
  for (const laptop of laptops) {
    await desk.did(['folder', 'share', 'docs', laptop.name, '--as', 'writer'])
    await laptop.did(['folder', 'join', 'docs', `${laptop.path}-docs`])
  }
  for (const laptop of laptops) await laptop.did(['folder', 'status', 'docs', '--wait'])
}

async function handOver(from: Host, to: Host, text: string): Promise<void> {
  writeFileSync(fileOn(from), text)
  await eventually(
    `${to.name} has "${text}"`,
    () => existsSync(fileOn(to)) && readFileSync(fileOn(to), 'utf8') === text,
  )
}

describe('two laptops find each other without their desktop', () => {
  it('on one LAN, after both have restarted with new addresses', () =>
    withInternet(async (internet) => {
      const router = await internet.router()
      const [desk, ash, bay] = [await router.host('desk'), await router.host('ash'), await router.host('bay')]
      await found(desk)
      await join(ash, desk, { invite: ['--sleeps'] })
      await join(bay, desk, { invite: ['--role', 'light'] })
      await share(desk, [ash, bay])
      await Promise.all([desk, ash, bay].map((host) => host.stop()))
      await Promise.all([ash.cable.renumber(77), bay.cable.renumber(78)])
      await Promise.all([ash.start(), bay.start()])
      await handOver(ash, bay, 'second')
      await handOver(bay, ash, 'third')
    }))

  it('through a relay, after both have restarted with new addresses', () =>
    withInternet(async (internet) => {
      const [desk, relay] = [await internet.publicHost('desk'), await internet.publicHost('relay')]
      const [ash, bay] = [await internet.home('ash', 'random-port'), await internet.home('bay', 'random-port')]
      await found(desk)
      await join(relay, desk, { invite: ['--role', 'relay'] })
      for (const laptop of [ash, bay]) await join(laptop, desk, { invite: ['--role', 'light'] })
      await share(desk, [ash, bay])
      for (const laptop of [ash, bay]) await eventually(`${laptop.name} knows the relay`, () => linkOf(laptop, relay))
      await Promise.all([desk, ash, bay].map((host) => host.stop()))
      await Promise.all([ash.router.cable.renumber(200), bay.router.cable.renumber(201)])
      await Promise.all([ash.start(), bay.start()])
      await handOver(ash, bay, 'second')
      await handOver(bay, ash, 'third')
      assert.equal((await linkOf(ash, bay)).link, 'relayed')
    }))
})
