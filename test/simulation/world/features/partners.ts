/** Owners publish a name and a key, and the others read them. No reader sees a version go back. */
import { NEW_OPERATOR } from '../joining.ts'
import type { Cell, Feature, Node } from '../types.ts'
import { canWrite, explain, isFull, isRunning, type World } from '../world.ts'

const PUBLISH = '{node} publishes a bulletin'
const MEDIA = ['name', 'key'] as const

interface Edition {
  cell: Cell
  medium: (typeof MEDIA)[number]
  /** A CID, or the value of the key. */
  value: string
  /** The editions that were acknowledged before its command began. */
  earlier: Edition[]
}

interface Sighting {
  reader: Node
  edition: Edition
  /** The reader's last epoch before it read. */
  height: number
  /** The publisher may have been restored since. */
  mayBeUndone?: boolean
}

export function createFeature(world: World): Feature {
  const editions: Edition[] = []
  const sightings = new Set<Sighting>()
  const listEditions = (cell: Cell, medium: string) =>
    editions.filter((one) => one.cell === cell && one.medium === medium)
  const listPublishers = (node: Node): Cell[] =>
    world.liveCells().filter((cell) => cell !== node.cell && editions.some((one) => one.cell === cell))
  const heightAt = async (node: Node): Promise<number | undefined> => (await world.get(node, 'validators'))?.height

  async function publish(node: Node): Promise<void> {
    const [{ cell }, text] = [node, world.numbered('bulletin')]
    const [names, keys] = MEDIA.map((medium) => listEditions(cell, medium))
    const added = await world.type(node, 'add - --name bulletin --share mesh --timeout 30s', { input: text })
    if (added.ok) editions.push({ cell, medium: 'name', value: /baf\w+/.exec(added.stdout)![0], earlier: names })
    if ((await world.type(node, `kv set shared/bulletin ${text} --timeout 10s`)).ok)
      editions.push({ cell, medium: 'key', value: text, earlier: keys })
  }

  /** @returns the edition that the reader has got, or why it has got none */
  async function read(reader: Node, cell: Cell, medium: string): Promise<Edition | string> {
    const before = [...sightings].filter((one) => one.reader === reader)
    const height = await heightAt(reader)
    const command = medium === 'name' ? `name get ${cell.name}/bulletin` : `kv get shared/bulletin --cell ${cell.name}`
    const answer = await world.ask(reader, `${command} --timeout 20s`)
    const edition = listEditions(cell, medium).find(({ value }) => value === (answer.json.cid ?? answer.json.value))
    if (!answer.ok || edition === undefined) return explain(answer)
    const heightAfter = await heightAt(reader)
    noteRestores()
    for (const seen of before.filter((one) => sightings.has(one) && one.edition.earlier.includes(edition))) {
      // The approval of a restore takes an epoch.
      if (seen.mayBeUndone && seen.height !== heightAfter) continue
      const detail = `${reader.id} reads ${edition.value} of ${cell.name} after ${seen.edition.value}`
      world.report('a reader sees a version go back', detail)
    }
    if (height !== undefined) sightings.add({ reader, edition, height, mayBeUndone: cell.isRecovered })
    return edition
  }

  async function readAll(reader: Node): Promise<void> {
    for (const cell of listPublishers(reader)) for (const medium of MEDIA) await read(reader, cell, medium)
  }

  /** A reader that is restored or loses its database forgets what it has read. */
  function noteRestores(): void {
    for (const seen of sightings) {
      seen.mayBeUndone ||= seen.edition.cell.isRecovered
      if (seen.reader.cell.isRecovered || seen.reader.isDamaged) sightings.delete(seen)
    }
  }

  const readEverywhere = () => Promise.all(world.members().filter(canWrite).map(readAll))

  return {
    work: { partners: 2 },
    actions: {
      [PUBLISH]: {
        kind: 'partners',
        needs: [NEW_OPERATOR],
        weight: 2,
        allows: (node) => canWrite(node) && isFull(node) && world.liveCells().length > 1,
        run: publish,
      },
      '{node} reads the bulletins': {
        kind: 'partners',
        needs: [NEW_OPERATOR, PUBLISH, PUBLISH],
        weight: 2,
        allows: (node) => canWrite(node) && listPublishers(node).length > 0,
        run: readAll,
      },
      '{node} must read the newest bulletin of {node}': {
        kind: 'partners',
        onlyInStories: 'a fault may keep the two apart',
        async run(reader, { cell }) {
          for (const medium of MEDIA)
            await world.expectWithin(30, 'a bulletin cannot be read', async () => {
              const got = await read(reader, cell, medium)
              if (typeof got === 'string') return `${reader.id} cannot read the ${medium} of ${cell.name}: ${got}`
              if (got !== listEditions(cell, medium).at(-1))
                world.report('a reader gets an outdated version', `${reader.id} reads ${got.value} of ${cell.name}`)
            })
        },
      },
      '{node} must know that the chain waits for {node}': {
        kind: 'partners',
        onlyInStories: 'the chain need not halt',
        allows: isRunning,
        run: (node, { cell }) =>
          world.expectWithin(5, 'a halted chain is not called halted', async () => {
            const { problem } = (await world.get(node, 'status')).chain
            return !problem?.message.includes(cell.name) && `${node.id} says: ${problem?.message ?? 'all is well'}`
          }),
      },
    },
    afterStep: noteRestores,
    onLoss(node) {
      for (const seen of sightings) if (seen.reader === node) sightings.delete(seen)
    },
    checkDuringFaults: readEverywhere,
    check: readEverywhere,
  }
}
