import { roster } from '../../../../../consensus/cell-state/index.ts'
import { LAST_US } from '../../../../../protocols/readings/limits.ts'
import { kairos } from '../../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../../../protocols/shared/semaphore.ts'
import { holds } from '../../../../base/host/member-limit.ts'
import { serve, type Handler } from '../../../../base/http/serve.ts'
import { records } from '../commands.ts'
import { recordKey } from '../format/root.ts'
import { spanAsked } from '../past/select.ts'
import { labelled } from '../past/sites.ts'
import { lengthenReadings } from '../../../../sensing/signals/index.ts'
import { eraseReadings } from '../read-routes.ts'
import { demandSelection } from '../rights.ts'
import { lengthenAll, type Amender } from './amend.ts'
import type { CellPorts } from './change.ts'
import { peerIdOf } from './forget.ts'

const SITES_AT_ONCE = 16

/** Lists the members that may have accepted readings of which the cell has no record. */
function findUnrecorded({ node }: CellPorts, name: string): { peerId: string; name: string; isNear: boolean }[] {
  const [{ membership, network }, { tree }] = [node, node.cellState!]
  const { cell, peerId: self } = membership.self
  const near = new Set([self, ...node.sitesOfSignal(name), ...network.libp2p.getPeers().map(String)])
  const known = membership
    .members()
    .filter((one) => one.cell === cell)
    .map((one) => ({ ...one, status: 'active' }))
  const all = new Map([...known, ...roster(tree, { cell, founders: [] })].map((one) => [one.peerId, one]))
  return [...all.values()]
    .filter(({ status, role }) => status === 'active' && ['full', 'light'].includes(role))
    .filter(({ peerId }) => holds(membership.member(peerId)?.allow, ['signal.keep'], name))
    .filter(({ peerId }) => records.get(tree, recordKey(name, peerId)) === undefined)
    .map((one) => ({ peerId: one.peerId, name: one.name || one.peerId, isNear: near.has(one.peerId) }))
}

/** @param amender - throws on a node that is not a full node */
export function amendingHandlers(ports: CellPorts, amender: () => Amender): Handler[] {
  const { node, reader } = ports
  const turns = new Semaphore(SITES_AT_ONCE)
  return [
    serve(eraseReadings, async ({ params, caller, signal }) => {
      const { name, from, to = Math.min(node.clock.now(), LAST_US / 1000), site, where } = params
      demandSelection(caller, 'readings.forget', params)
      const [own, erasing] = [amender(), { ...spanAsked(from ?? 0, to), where: Object.entries(where ?? {}) }]
      if (from === undefined && params.to === undefined && erasing.where.length === 0)
        throw new CodedError('E_INVALID_INPUT', 'an erasure needs a span or a series', {
          hint: `give --from, --to or --where; ${kairos('signal forget')} removes all readings of a site`,
        })
      const askSites = (peerIds: string[]) =>
        Promise.all(peerIds.map((one) => turns.run(() => own.askSite({ signal: name, site: one }, signal))))
      await node.cellState!.read()
      const unrecorded = findUnrecorded(ports, name).filter((one) => [undefined, one.name, one.peerId].includes(site))
      const heard = new Set(node.sitesOfSignal(name))
      // A large cell must not wait for each of its absent members.
      const asked = unrecorded.filter(({ isNear }) => isNear || unrecorded.length <= SITES_AT_ONCE)
      const answers = await askSites(asked.map(({ peerId }) => peerId))
      const { sites: known, silentCells } = await reader.records(name, signal)
      await node.cellState!.read()
      const all = records.keys(node.cellState!.tree, `${name}/`).map((key) => key.slice(name.length + 1))
      const peerIds = site === undefined ? [...all] : [await peerIdOf(ports, name, site, signal)]
      const missed = unrecorded.filter((one) => !answers[asked.indexOf(one)] && !peerIds.includes(one.peerId))
      const otherSites = missed.map((one) => one.name)
      // Most members never had this signal, and their absence must not fail every erasure.
      const isPartial = missed.some(({ peerId }) => heard.has(peerId))
      // Each site that is away costs a wait, so these waits run together.
      const prepare = (peerId: string) =>
        turns.run(() => own.prepare({ signal: name, site: peerId }, erasing, signal, params.to === undefined))
      const prepared = await Promise.all(peerIds.map(prepare))
      const names = new Map(labelled(known).map((one) => [one.peerId, one.name]))
      const sites = []
      for (const [at, peerId] of peerIds.entries())
        sites.push({ name: names.get(peerId) ?? peerId, peerId, ...(await prepared[at]!()) })
      // The sites learn which of their series are gone.
      await askSites(sites.flatMap(({ peerId, readings, isPending }) => (readings > 0 && !isPending ? peerId : [])))
      const cells = site === undefined ? [...known.map(({ root }) => root.cell), ...silentCells] : []
      const otherCells = [...new Set(cells)].filter((cell) => cell !== node.membership.self.cell)
      if (sites.some(({ readings, isPending }) => readings > 0 || isPending))
        return { name, sites, otherCells, otherSites, isPartial }
      const later =
        otherSites.length > 0
          ? `, or try again when ${otherSites.slice(0, SITES_AT_ONCE).join(', ')} can hand in readings`
          : ''
      throw new CodedError('E_READINGS_NONE', `this cell has no such readings of ${name}, so nothing was erased`, {
        hint: `check --from, --to and --where${later}${otherCells.length > 0 ? `, or erase in the cell ${otherCells.join(', ')}` : ''}`,
      })
    }),
    serve(lengthenReadings, async ({ params: { name, site, keepS }, signal }) => {
      const own = amender()
      await node.cellState!.read()
      const id = { signal: name, site: await peerIdOf(ports, name, site, signal) }
      return { name, site, segments: await lengthenAll((fromUs) => own.lengthen(id, keepS, fromUs, signal)) }
    }),
  ]
}
