import type { Shared } from '../../../base/host/audience.ts'
import { defineFeature, type Feature } from '../../../base/host/feature.ts'
import { ERRORS } from './errors.ts'

export const registersTopic = (meshId: string): string => `/kairos/registers/1/${meshId}`
export const cellRegistersTopic = (meshId: string, cell: string): string => `/kairos/cell-registers/1/${meshId}/${cell}`
/** The store has this key once the node holds a space. */
export const USED_KEY = 'used'

/** For each node, the departures during which it acknowledges no write, because nobody would hand that in. */
export const departuresOf = new WeakMap<object, number>()

const RULE = { hear: ['reg.read', 'reg.write'], publish: ['reg.write'] }

export interface Registers {
  listShared(): Shared[]
  labelOf(id: string): string | undefined
  /** Has another full node of the cell copy this node's entries. @returns the number of spaces in which it lacks some */
  handIn(signal: AbortSignal): Promise<number>
}

/** Values that several cells write, also offline. Concurrent writes stay visible until somebody resolves them. */
export const registers: Feature<Registers> = defineFeature<Registers>({
  name: 'registers',
  rooms: ['data'],
  needs: ['schemas'],
  roles: ['full', 'light'],
  helpTopic: 'State',
  verbs: { space: () => import('./cli-space.ts'), reg: () => import('./cli.ts') },
  errors: ERRORS,
  events: ['register'],
  eventRights: { register: { action: 'reg.read' } },
  routes: () => import('./routes.ts'),
  peerRoutes: () => import('./peer-routes.ts'),
  gossip: (meshId, cell) => [registersTopic(meshId), cellRegistersTopic(meshId, cell)],
  shared: async (node) =>
    (await node.store('registers').has(USED_KEY)) ? (await node.load(registers)).listShared() : [],
  async labelOffers(node, offers) {
    if (!(await node.store('registers').has(USED_KEY))) return offers
    const { labelOf } = await node.load(registers)
    return offers.map((offer) => {
      const label = offer.kind === 'space' && labelOf(offer.name)
      return label ? { ...offer, label } : offer
    })
  },
  departure: {
    mayHold: { what: 'writes to registers that no other node has', need: ['reg.write'] },
    async handIn(node, { signal, ifStays }) {
      const count = (more: number): void =>
        void departuresOf.set(node.membership, (departuresOf.get(node.membership) ?? 0) + more)
      ifStays?.defer(() => count(-1))
      if (ifStays !== undefined) count(1)
      const isUsed = await node.store('registers').has(USED_KEY)
      if (!isUsed || (await (await node.load(registers)).handIn(signal)) === 0) return []
      const message = `${node.membership.self.name} has writes to registers that no full node of its cell has confirmed`
      return [{ message, remedy: 'stop writing to the registers, and repeat the command' }]
    },
  },
  service: () => import('./service.ts'),
  onDemand: {
    paths: ['/api/v1/registers', '/api/v1/spaces'],
    hasDormantGossip: true,
    isNeeded: (node) => node.store('registers').has(USED_KEY),
  },
  limits: {
    actions: { 'reg.read': { allowedBy: ['reg.read', 'reg.write'] }, 'reg.write': {} },
    gossip: {
      '/kairos/registers/1/': { ...RULE, readers: 'mesh' },
      '/kairos/cell-registers/1/': { ...RULE, readers: 'cell' },
    },
  },
})
