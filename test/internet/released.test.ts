import { randomBytes } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { Checkout } from '../helpers/checkout.ts'
import { eventually } from '../helpers/processes.ts'
import { RELEASES } from '../helpers/releases.ts'
import { found, join, linkOf, withInternet } from './harness/index.ts'

for (const release of RELEASES) {
  describe(`a node of release ${release}`, () => {
    let checkout: Checkout | undefined
    before(async function () {
      checkout = await Checkout.of(release)
      // A shallow clone does not have the commit.
      if (checkout === undefined) this.skip()
    })
    after(() => checkout?.remove())

    it('joins at the direct address of a ticket that also names a member, a relay and a pass', () =>
      withInternet(async (internet) => {
        const [server, relay] = [await internet.publicHost('server'), await internet.publicHost('relay')]
        const router = await internet.router()
        const [inviter, old] = [await router.host('inviter'), await router.host('old')]
        await found(server, '--arithmetic', 'reports')
        await join(relay, server, { invite: ['--role', 'relay'] })
        await join(inviter, server, { invite: ['--rights', 'issue'] })
        const { ticket, addresses } = await eventually('the ticket names the relay', async () => {
          const invitation = await inviter.json(['invite', '--role', 'light'])
          return invitation.addresses.some((address) => address.includes('/p2p-circuit')) && invitation
        })
        expect(addresses.join()).to.include(`/${server.address}/`).and.include(`/${inviter.address}/`)
        await old.did(['join', ticket, '--name', 'old'], { bin: checkout!.bin })
        await old.start({ bin: checkout!.bin })
        await eventually('the old node is connected', () => linkOf(old, inviter))
      }))

    if (release !== RELEASES.at(-1)) return
    for (const [kind, router, isRelayOld] of [
      ['punched', undefined, false],
      ['relayed', 'random-port', false],
      ['relayed', 'random-port', true],
    ] as const)
      it(`exchanges files over a ${kind} link, with a relay of ${isRelayOld ? 'its own' : 'this'} version`, () =>
        withInternet(async (internet) => {
          const server = await internet.publicHost('server')
          const [current, old] = [await internet.home('current', router), await internet.home('old', router)]
          const released = { bin: checkout!.bin }
          for (const [host, options] of [
            [server, isRelayOld ? released : {}],
            [current, {}],
            [old, released],
          ] as const) {
            const verb =
              host === server
                ? ['init', '--profile', 'server', '--reference', 'oscillator']
                : ['join', await server.did(['invite', '-q'])]
            await host.did([...verb, '--name', host.name], options)
            await host.start(options)
          }
          for (const [from, to] of [
            [current, old],
            [old, current],
          ]) {
            await eventually(`the link of ${from.name} is ${kind}`, async () => (await linkOf(from, to))?.link === kind)
            const text = randomBytes(200_000).toString('hex')
            await writeFile(`${from.path}.file`, text)
            const cid = await from.did(['add', '-Q', `${from.path}.file`])
            expect((await to.did(['cat', cid])) === text, 'the file arrives whole').to.equal(true)
          }
        }))
  })
}
