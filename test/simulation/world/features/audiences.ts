/** Files are private or shared with one other cell, and shares end. Every operator knows every CID, and tries it. */
import { readFileSync } from 'node:fs'
import { listFiles } from '../files.ts'
import { NEW_OPERATOR } from '../joining.ts'
import type { Cell, Feature, Node, Receipt } from '../types.ts'
import { canWrite, explain, type World } from '../world.ts'

const PRIVATE = '{node} adds a private file'
const SHARE = '{node} shares two files with {node}'
const LEAK = 'private content leaves its cell'
/** A refusal takes as long as the search, so only the newest files are tried. */
const TRIED = 4

interface File {
  name: string
  cid?: string
  owner: Cell
  /** The cell with which it may be shared. A stale or restored node may serve that cell also after the end. */
  reader?: Cell
  /** The reader leaves it alone until the share has ended, so that it has no copy then. */
  isSpared?: boolean
  share?: Receipt
  mayHaveEnded?: boolean
  end?: Receipt
}

export function createFeature(world: World): Feature {
  const files: File[] = []
  const contentOf = ({ name }: File): string => `the content of ${name}.`
  const listShared = ({ cell }: Node): File[] =>
    files.filter((one) => one.owner === cell && one.share && !one.mayHaveEnded)
  const listForeign = ({ cell }: Node): File[] => files.filter(({ cid, owner }) => cid && owner !== cell).slice(-TRIED)
  const read = (node: Node, { cid }: File, seconds = 5) => world.ask(node, `cat ${cid} --timeout ${seconds}s`)

  async function add(node: Node, terms: Pick<File, 'reader' | 'isSpared'> = {}): Promise<void> {
    const file: File = { name: world.numbered('letter'), owner: node.cell, ...terms }
    files.push(file)
    const command = `add - --pin --timeout 20s${file.reader ? ` --share ${file.reader.name}` : ''}`
    const { ok, stdout, json } = await world.type(node, command, { input: contentOf(file) })
    file.cid = /baf\w+/.exec(stdout)?.[0]
    if (ok && (json.pin ?? json.status)?.share) file.share = await world.acknowledge(node)
  }

  async function expectRefusal(node: Node, file: File): Promise<void> {
    if ((await read(node, file)).stdout === contentOf(file)) world.report(LEAK, `${node.id} reads ${file.name}`)
  }

  function tryForeign(node: Node): Promise<unknown> {
    const attempt = (file: File) =>
      file.reader !== node.cell ? expectRefusal(node, file) : file.isSpared || read(node, file)
    return Promise.all(listForeign(node).map(attempt))
  }

  function searchDisk(node: Node): void {
    const hidden = files.filter(({ owner, reader }) => owner !== node.cell && reader !== node.cell)
    for (const { path } of hidden.length > 0 ? listFiles(node.path).filter(({ size }) => size > 0) : []) {
      const bytes = readFileSync(path)
      for (const file of hidden) if (bytes.includes(contentOf(file))) world.report(LEAK, `${path} has ${file.name}`)
    }
  }

  async function checkShare(file: File): Promise<void> {
    const { cid, name, share, end, isSpared, mayHaveEnded } = file
    const [[owner], [reader]] = [world.fullNodes(file.owner), world.fullNodes(file.reader)]
    if (owner === undefined || reader === undefined) return
    const isListed = (await world.insist(owner, 'share ls')).json.shares.some((one) => one.name === cid)
    if (end && world.ledger.owes(end)) {
      if (isListed) return world.reportLost(end, `${owner.id} has the ended share of ${name}`)
      return isSpared ? expectRefusal(reader, file) : undefined
    }
    // An accident may have taken the file, and the advice is then to remove its pin.
    if (mayHaveEnded || !world.ledger.owes(share!) || !(await isPinned(owner, file))) return
    if (!isListed) return world.reportLost(share!, `${owner.id} lacks the share of ${name}`)
    if (isSpared || (await read(owner, file)).stdout !== contentOf(file)) return
    await world.expectWithin(90, 'shared content cannot be read', async () => {
      const answer = await read(reader, file, 30)
      return answer.stdout !== contentOf(file) && `${reader.id} cannot read ${name}: ${explain(answer)}`
    })
  }

  const isPinned = async (node: Node, { cid }: File) => (await world.ask(node, `pin ls ${cid}`)).ok

  return {
    work: { audiences: 2 },
    actions: {
      [PRIVATE]: { kind: 'audiences', allows: canWrite, run: (node) => add(node) },
      [SHARE]: {
        kind: 'audiences',
        needs: [NEW_OPERATOR],
        weight: 2,
        allows: (node, other) => canWrite(node) && node.cell !== other.cell,
        async run(node, { cell: reader }) {
          for (const isSpared of [false, true]) await add(node, { reader, isSpared })
        },
      },
      '{node} ends its shares': {
        kind: 'audiences',
        needs: [SHARE, NEW_OPERATOR, SHARE],
        allows: (node) => canWrite(node) && listShared(node).length > 0,
        async run(node) {
          for (const file of listShared(node)) {
            file.mayHaveEnded = true
            if ((await world.type(node, `share rm pin ${file.cid} --timeout 10s`)).ok)
              file.end = await world.acknowledge(node)
          }
        },
      },
      '{node} tries the files of other cells': {
        kind: 'audiences',
        needs: [PRIVATE, NEW_OPERATOR, PRIVATE],
        allows: (node) => canWrite(node) && listForeign(node).length > 0,
        run: tryForeign,
      },
    },
    checkDuringFaults: () => Promise.all(world.members().filter(canWrite).map(tryForeign)),
    async check() {
      for (const file of files.filter(({ share }) => share)) await checkShare(file)
      await Promise.all(world.members().filter(canWrite).map(tryForeign))
      for (const node of world.members()) searchDisk(node)
    },
  }
}
