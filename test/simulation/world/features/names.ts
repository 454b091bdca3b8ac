/** Names get versions, go back and are pruned. No acknowledged version is lost or reordered, and each listed one is pinned. */
import type { Cell, Feature, Node, Receipt } from '../types.ts'
import { canWrite, explain, isFull, type World } from '../world.ts'

const ADD = '{node} adds a version of a file'
const KEPT = 2

interface Version {
  number: number
  cid: string
  receipt: Receipt
  /** The versions that were acknowledged before its command began. */
  earlier: Version[]
  /** Its removal was typed, and `drop` is the acknowledgement. */
  mayBeDropped?: boolean
  drop?: Receipt
}

interface Name {
  text: string
  cell: Cell
  versions: Version[]
  /** A rule for old versions was typed. */
  mayPrune?: boolean
}

export function createFeature(world: World): Feature {
  const names: Name[] = []
  /** The content that no accident can have taken, by CID. */
  const contents = new Map<string, { content: string; cell: Cell }>()
  /** The cells that have lost data. */
  const struck = new Set<Cell>()
  let losses = 0
  const canManage = (node: Node): boolean => canWrite(node) && isFull(node)
  const listKept = ({ versions }: Name) => versions.filter((one) => !one.mayBeDropped && world.ledger.owes(one.receipt))
  const findLong = ({ cell }: Node) => names.findLast((name) => name.cell === cell && listKept(name).length > 1)

  function nameAt({ cell }: Node, text: string): Name {
    const known = names.find((name) => name.cell === cell && name.text === text)
    return known ?? names[names.push({ text, cell, versions: [] }) - 1]
  }

  /** Types a command that makes a version. @returns its CID, if it was acknowledged */
  async function write(node: Node, name: Name, command: string, input?: string): Promise<string | undefined> {
    const earlier = [...name.versions]
    const { ok, json } = await world.type(node, `${command} --timeout 20s`, { input })
    const { cid, version } = json.pin ?? json
    // A light node makes no version of a name that somebody else has written.
    if (!ok || !version?.isNew || version.number === undefined) return undefined
    name.versions.push({ number: version.number, cid, earlier, receipt: await world.acknowledge(node) })
    return cid
  }

  async function writeNew(node: Node, store: (content: string) => Promise<string | undefined>): Promise<void> {
    const [content, lossesBefore] = [`${world.numbered('edition')}.`, losses]
    const cid = await store(content)
    if (cid !== undefined && losses === lossesBefore) contents.set(cid, { content, cell: node.cell })
  }

  async function set(node: Node, input: string): Promise<string | undefined> {
    const [cid] = /baf\w+/.exec((await world.type(node, 'add - --no-pin', { input })).stdout) ?? []
    return cid && write(node, nameAt(node, 'site'), `name set site ${cid}`)
  }

  function checkVersion(node: Node, name: Name, version: Version, listed: Version[]): void {
    const { number, cid, receipt, drop } = version
    const [isListed, title] = [
      listed.some((one) => one.number === number && one.cid === cid),
      `version ${number} of ${name.text}`,
    ]
    if (isListed && drop && world.ledger.owes(drop)) world.reportLost(drop, `${node.id} lists the dropped ${title}`)
    if (!world.ledger.owes(receipt)) return
    const mayBePruned = name.mayPrune && listed[0]?.number >= number + KEPT
    if (!isListed && !version.mayBeDropped && !mayBePruned && !world.givenUp.has(cid))
      return world.reportLost(receipt, `${node.id} lacks ${title}`)
    const overtaken = version.earlier.find((one) => one.number >= number && world.ledger.owes(one.receipt))
    if (overtaken && !world.givenUp.has(overtaken.cid) && !overtaken.mayBeDropped)
      world.report('versions are reordered', `${title} was made after version ${overtaken.number}`)
  }

  /** @returns what is wrong with the pins of the listed versions, which a rule may be dropping at this moment */
  async function findUnkept(node: Node, name: Name): Promise<string | undefined> {
    const answer = await world.ask(node, `name history ${name.text} --timeout 15s`)
    if (!answer.ok && answer.error?.code !== 'E_NAME_UNKNOWN') return `${node.id} has no history: ${explain(answer)}`
    const listed = answer.json.versions ?? []
    for (const version of name.versions) checkVersion(node, name, version, listed)
    for (const { number, cid } of listed) {
      const pin = await world.ask(node, `pin ls ${cid} --timeout 15s`)
      if (!pin.ok) return `${node.id} has no pin for version ${number} of ${name.text}: ${explain(pin)}`
      const { content } = contents.get(cid) ?? {}
      // A read elsewhere would make a further copy.
      if (content === undefined || !pin.json.allocations.includes(node.peerId)) continue
      const read = await world.ask(node, `cat ${name.text} --at ${number} --timeout 30s`)
      if (read.stdout !== content) return `${node.id} cannot read version ${number} of ${name.text}: ${explain(read)}`
    }
  }

  return {
    work: { names: 2 },
    actions: {
      [ADD]: {
        kind: 'names',
        weight: 4,
        allows: canWrite,
        run: (node) => writeNew(node, (input) => write(node, nameAt(node, 'notes'), 'add - --name notes --pin', input)),
      },
      '{node} sets a name': {
        kind: 'names',
        weight: 3,
        allows: canManage,
        run: (node) => writeNew(node, (input) => set(node, input)),
      },
      '{node} reverts a name': {
        kind: 'names',
        needs: [ADD, ADD],
        allows: (node) => canManage(node) && findLong(node),
        run: (node) => write(node, findLong(node)!, `name revert ${findLong(node)!.text}`),
      },
      '{node} drops an old version': {
        kind: 'names',
        needs: [ADD, ADD],
        allows: (node) => canManage(node) && findLong(node),
        async run(node) {
          const name = findLong(node)!
          const { number } = listKept(name)[0]
          // After a restore, the number may be that of another version.
          const meant = name.versions.filter((one) => one.number === number)
          for (const version of meant) version.mayBeDropped = true
          const { ok, json } = await world.type(node, `name rm ${name.text} --at ${number} --yes --timeout 10s`)
          const dropped = ok && meant.find(({ cid }) => cid === json.cid)
          if (dropped) dropped.drop = await world.acknowledge(node)
        },
      },
      '{node} keeps two versions of a name': {
        kind: 'names',
        needs: [ADD, ADD, ADD],
        allows: (node) => canManage(node) && findLong(node),
        run(node) {
          const name = Object.assign(findLong(node)!, { mayPrune: true })
          return world.type(node, `name keep ${name.text} ${KEPT} --timeout 10s`)
        },
      },
    },
    remedies: {
      // The newest version of a set name goes only with the name. That includes the data sets of other features.
      'name rm': {
        applies: ({ action, complaint }) => action.if === 'content-lost' && struck.has(complaint.node.cell),
        follow({ action, complaint: { node } }) {
          for (const version of nameAt(node, action.args[0]).versions) version.mayBeDropped = true
          return world.type(node, ['name', 'rm', action.args[0], '--yes'])
        },
      },
    },
    onLoss(node) {
      struck.add(node.cell)
      losses++
      for (const [cid, { cell }] of contents) if (cell === node.cell) contents.delete(cid)
    },
    async check() {
      for (const name of names)
        for (const node of world.fullNodes(name.cell))
          await world.expectWithin(60, 'a listed version is not kept', () => findUnkept(node, name))
    },
  }
}
