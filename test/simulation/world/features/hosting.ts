/**
 * Cells keep pins for each other. A host keeps a copy that it has confirmed, and retains one that was released. It is never
 * told to release a version of a data set before it holds a newer one.
 */
import { NEW_OPERATOR, typeOnAny } from '../joining.ts'
import { DAY_MS, Period } from '../period.ts'
import type { Cell, Complaint, Feature, Node, Order } from '../types.ts'
import { explain, isFull, isRunning, type World } from '../world.ts'

const HOST = '{node} pins a file with a copy at {node}'
const PUBLISH = '{node} publishes a data set with a copy at {node}'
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

interface DataSet {
  name: string
  tenant: Cell
  host: Cell
  /** The last version that the host has confirmed, and all that may have followed. It is empty before the first. */
  versions: string[]
}

/** The data sets of the hosting feature. @param allow - lets a cell keep content at a host */
function createDataSets(world: World, allow: (hosts: Node[], tenant: Cell) => Promise<unknown>) {
  const sets = new Set<DataSet>()
  const findSet = ({ cell }: Node) => [...sets].findLast(({ tenant }) => tenant === cell)

  async function publish(node: Node, set: DataSet): Promise<void> {
    const input = world.numbered('version').padEnd(5000, '.')
    const { stdout } = await world.type(node, `add - --name ${set.name} --with ${set.host.name} --timeout 40s`, {
      input,
    })
    const [cid] = /baf\w+/.exec(stdout) ?? []
    if (cid && /"state": ?"held"/.test(stdout)) set.versions = [cid]
    else if (cid && set.versions.length > 0) set.versions.push(cid)
  }

  /** A host retains what is released, so its own pins would hide a release that came too early. */
  async function check({ name, tenant, host, versions }: DataSet): Promise<void> {
    const [[owner], [keeper]] = [world.fullNodes(tenant), world.fullNodes(host)]
    if (versions.length === 0 || !owner || !keeper || !isRunning(owner) || !isRunning(keeper)) return
    for (const cid of versions) {
      const [wanted, held] = [await world.ask(owner, `pin status ${cid}`), await world.ask(keeper, `pin ls ${cid}`)]
      if ([wanted, held].some((answer) => !answer.ok && !explain(answer).includes('E_PIN_UNKNOWN'))) return
      if (held.ok && wanted.json.hosts?.some((copy) => copy.host === host.name)) return
    }
    world.report('a keeper gives up a data set too early', `${host.name} keeps no version of ${name}`)
  }

  return {
    findSet,
    async begin(node: Node, host: Node): Promise<void> {
      const set: DataSet = {
        name: world.numbered('set').replace(/\W/g, '-'),
        tenant: node.cell,
        host: host.cell,
        versions: [],
      }
      sets.add(set)
      await allow([host], node.cell)
      await publish(node, set)
    },
    update: (node: Node) => publish(node, findSet(node)!),
    /** An accident or its own decision frees a cell from the promise. */
    excuse(cell: Cell): void {
      for (const set of sets) if (set.tenant === cell || set.host === cell) sets.delete(set)
    },
    async checkAll(): Promise<void> {
      for (const set of sets) if (!set.tenant.isRecovered && !set.host.isRecovered) await check(set)
    },
  }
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
  const dataSets = createDataSets(world, allow)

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
      [PUBLISH]: {
        kind: 'hosting',
        needs: [NEW_OPERATOR],
        allows: (node, host) => canManage(node) && canManage(host) && node.cell !== host.cell,
        run: dataSets.begin,
      },
      '{node} publishes a new version': {
        kind: 'hosting',
        needs: [PUBLISH, NEW_OPERATOR, PUBLISH],
        weight: 2,
        allows: (node) => canManage(node) && dataSets.findSet(node),
        run: dataSets.update,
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
          dataSets.excuse(host.cell)
          if (how === 'evicts') excused.add(host.cell)
          const retention = new Period(world, RETENTION_MS)
          await world.type(host, `host rm ${cell.name} ${how === 'evicts' ? '--now ' : ''}--yes --timeout 10s`)
          for (const copy of copies) if (copy.host === host.cell) copy.retention ??= retention
          return world.type(host, 'host ls --timeout 10s')
        },
      },
    },
    remedies: { 'host allow': { follow: allowAgain } },
    // The operators of this world do not look for another host.
    accepts: (complaint) =>
      complaint.source === 'hosted copies' && (findHost(complaint)?.isGone || /has left the mesh/.test(complaint.text)),
    onLoss(node) {
      if (isFull(node)) excused.add(node.cell)
      dataSets.excuse(node.cell)
      // The tenant may be advised to remove a pin whose content it has lost.
      for (const copy of copies) if (copy.tenant === node.cell) release(copy)
    },
    checkDuringFaults: dataSets.checkAll,
    async check() {
      await dataSets.checkAll()
      for (const copy of copies) {
        const { cid, host, retention } = copy
        if (!cid || excused.has(host) || host.isRecovered || retention?.isRunning === false) copies.delete(copy)
        else await checkCopy(copy)
      }
      excused.clear()
    },
  }
}
