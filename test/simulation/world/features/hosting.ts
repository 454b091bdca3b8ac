/** Cells keep pins for each other. A host keeps a copy that it has confirmed, and retains one that was released. */
import { NEW_OPERATOR, typeOnAny } from '../joining.ts'
import { DAY_MS, Period } from '../period.ts'
import type { Cell, Complaint, Feature, Node, Order } from '../types.ts'
import { explain, isFull, isRunning, type World } from '../world.ts'

const HOST = '{node} pins a file with a copy at {node}'
const RETENTION_MS = 30 * DAY_MS

interface Copy {
  content: string
  tenant: Cell
  host: Cell
  /** It is set when the host has confirmed the copy. */
  cid?: string
  /** It begins when somebody may have released the copy. */
  retention?: Period
}

export function createFeature(world: World): Feature {
  const copies = new Set<Copy>()
  /** Since the last checks, these cells may have dropped what they host. */
  const excused = new Set<Cell>()
  const canManage = (node: Node): boolean => isFull(node) && isRunning(node)
  const findHeld = ({ cell }: Node) => [...copies].find((one) => one.tenant === cell && one.cid && !one.retention)
  const findHost = ({ actions }: Complaint) => world.cells.find(({ name }) => actions[0]?.names?.includes(name))
  const allow = (hosts: Node[], { name }: Cell, space = '100MiB') =>
    typeOnAny(world, hosts, `host allow ${name} --space ${space} --timeout 10s`)
  const allowAgain = ({ complaint }: Order) => allow(world.fullNodes(findHost(complaint)), complaint.node.cell)
  const release = (copy: Copy) => (copy.retention ??= new Period(world, RETENTION_MS))

  async function pinWith(node: Node, host: Node): Promise<void> {
    const copy: Copy = { content: world.numbered('hosted').padEnd(5000, '.'), tenant: node.cell, host: host.cell }
    copies.add(copy)
    await allow([host], node.cell)
    const [cid] = /baf\w+/.exec((await world.type(node, 'add -', { input: copy.content })).stdout) ?? []
    if (cid && (await world.type(node, `pin add ${cid} --with ${host.cell.name} --wait --timeout 30s`)).ok)
      copy.cid = cid
  }

  async function checkCopy({ cid, content, host }: Copy): Promise<void> {
    const [at] = world.fullNodes(host)
    if (world.system.calendarMs > 0) await world.ask(at, 'task run released-copies')
    await world.expectWithin(60, 'a host drops a copy', async () => {
      const status = await world.ask(at, `pin status ${cid}`)
      if (!status.json.copies?.some((one) => one.status === 'pinned'))
        return `${host.name} lacks ${cid}: ${explain(status)}`
      const read = await world.ask(at, `cat ${cid} --timeout 30s`)
      return read.stdout !== content && `${at.id} cannot read ${cid}: ${explain(read)}`
    })
  }

  return {
    work: { hosting: 1 },
    actions: {
      '{node} pins a file with a copy at {node}': {
        kind: 'hosting',
        needs: [NEW_OPERATOR],
        weight: 3,
        allows: (node, host) => canManage(node) && canManage(host) && node.cell !== host.cell,
        run: pinWith,
      },
      '{node} releases a hosted copy': {
        kind: 'hosting',
        needs: [HOST, NEW_OPERATOR, HOST],
        allows: (node) => canManage(node) && findHeld(node),
        run(node) {
          const copy = findHeld(node)!
          release(copy)
          return world.type(node, `pin add ${copy.cid} --without ${copy.host.name} --timeout 10s`)
        },
      },
      '{node} {limits|dismisses|evicts} its tenant {node}': {
        kind: 'hosting',
        needs: [NEW_OPERATOR],
        allows: (host, _, tenant) => canManage(host) && host.cell !== tenant.cell,
        async run(host, how, { cell }) {
          if (how === 'limits') return allow([host], cell, '1KiB')
          if (how === 'evicts') excused.add(host.cell)
          const retention = new Period(world, RETENTION_MS)
          await world.type(host, `host rm ${cell.name} ${how === 'evicts' ? '--now ' : ''}--yes --timeout 10s`)
          for (const copy of copies) if (copy.host === host.cell) copy.retention ??= retention
          return world.type(host, 'host ls --timeout 10s')
        },
      },
    },
    remedies: { 'host allow': { follow: allowAgain }, 'host ls': { follow: allowAgain } },
    // The operators of this world do not look for another host.
    accepts: (complaint) => complaint.source === 'hosted copies' && findHost(complaint)?.isGone,
    onLoss(node) {
      if (isFull(node)) excused.add(node.cell)
      // The tenant may be advised to remove a pin whose content it has lost.
      for (const copy of copies) if (copy.tenant === node.cell) release(copy)
    },
    async check() {
      for (const copy of copies) {
        const { cid, host, retention } = copy
        if (!cid || excused.has(host) || host.isRecovered || retention?.isRunning === false) copies.delete(copy)
        else await checkCopy(copy)
      }
      excused.clear()
    },
  }
}
