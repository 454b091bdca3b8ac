import { eventually } from '../../helpers/processes.ts'
import type { Host } from './host.ts'

/** Founds a mesh on a host, as the owner of a server does, and starts its node. */
export async function found(host: Host, ...flags: string[]): Promise<void> {
  await host.did(['init', '--name', host.name, '--profile', 'server', ...flags])
  await host.start()
}

/** Joins with a ticket of `inviter` and starts the node. The options are further arguments of the two commands. */
export async function join(host: Host, inviter: Host, flags: { invite?: string[]; join?: string[] } = {}) {
  const ticket = await inviter.did(['invite', '-q', ...(flags.invite ?? [])])
  await host.did(['join', ticket, '--name', host.name, ...(flags.join ?? [])])
  await host.start()
}

export async function peerIdOf(host: Host): Promise<string> {
  return (await eventually(`${host.name} tells its id`, () => host.api('id'))).peerId
}

/** Waits until the cell has this many voters, as `host` sees it. */
export async function untilVoters(host: Host, count: number): Promise<void> {
  await eventually(`${host.name} sees ${count} voters`, async () => (await host.api('cell'))?.voters.length === count)
}

/** @returns the name of the leader that `host` follows */
export async function leaderOf(host: Host): Promise<string | undefined> {
  const cell = await host.api('cell')
  return cell?.names[cell.leader]
}

/** @returns whether `host` answers a read that a quorum of its cell has confirmed */
export async function hasQuorum(host: Host, timeoutMs = 2000): Promise<boolean> {
  return (await host.curl('members', ['--max-time', String(timeoutMs / 1000)])).code === 0
}

/** @returns the row of `kairos peers` that `host` has for `other`, if the two are connected */
export async function linkOf(host: Host, other: Host): Promise<any> {
  const answer = await host.api('peers')
  return (answer?.peers ?? answer ?? []).find((peer: any) => peer.name === other.name && peer.connected !== false)
}
