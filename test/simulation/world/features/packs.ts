/** A pack is cut short or goes missing, and its operator puts it back from a copy. */
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import * as Digest from 'multiformats/hashes/digest'
import { damageFile, listFiles } from '../files.ts'
import type { Feature, Node } from '../types.ts'
import { isFull, isRunning, type World } from '../world.ts'

const BEGIN = '{node} restarts with packs for its small blocks'
const PIN = '{node} pins a {small|large|large} file with {1|2|2|3} copies and {waits|goes on}'
const FILL = '{node} pins a file into a pack with {1|1|2} copies'
const LOSE = '{node} {stops|crashes}, and one of its packs is {cut|emptied|zeroed|deleted}'
/** The small files of pins.ts. */
const SMALL_FILE = /file-\d+\.{80,}/g
const SMALL_BYTES = 100

export function createFeature(world: World): Feature {
  /** The operators' copies of the packs that were damaged. */
  const copies = new Map<Node, { path: string; bytes: Buffer }>()
  const listSmall = (bytes: Buffer): string[] =>
    (bytes.toString('latin1').match(SMALL_FILE) ?? []).map((text) => text.slice(0, SMALL_BYTES))
  const cidOf = (content: string): string =>
    CID.createV1(raw.code, Digest.create(0x12, createHash('sha256').update(content).digest())).toString()
  const findAction = (sentence: string) => world.features.find(({ actions }) => actions?.[sentence])!.actions![sentence]
  const findPack = (node: Node): string | undefined => {
    const paths = listFiles(join(node.path, 'blocks/packs'))
      .map(({ path }) => path)
      .filter((path) => path.endsWith('.pack'))
    return paths.find((path) => listSmall(readFileSync(path)).length > 0) ?? paths[0]
  }
  const isOnDisk = (node: Node, content: string): boolean =>
    listFiles(join(node.path, 'blocks')).some(({ path }) => readFileSync(path).includes(content))

  /** @returns undefined if the node is silent, or need not hold the file */
  async function findStatus(node: Node, content: string): Promise<string | undefined> {
    const status = await world.get(node, `pins/status?local=true&path=${cidOf(content)}`)
    return status?.copies.find(({ peerId }) => peerId === node.peerId)?.status
  }

  async function lose(node: Node, end: string, damage: string): Promise<void> {
    node.isDamaged = true
    await (end === 'stops' ? world.stop(node) : node.machine.cutPower())
    const path = findPack(node)
    if (path === undefined || node.process !== undefined) return void (await world.start(node))
    const bytes = readFileSync(path)
    copies.set(node, { path, bytes })
    if (damage === 'emptied') writeFileSync(path, '')
    else damageFile(path, damage)
    world.noteLoss(node)
    await world.start(node)
    for (const content of listSmall(bytes))
      if ((await findStatus(node, content)) === 'pinned' && !isOnDisk(node, content))
        world.report('a start counts a copy whose pack is lost', `${node.id} claims ${content.replace(/\.+$/, '')}`)
  }

  async function putBack(node: Node, then: string): Promise<void> {
    const { path, bytes } = copies.get(node)!
    copies.delete(node)
    if (then === 'restarts') await world.stop(node)
    if (!existsSync(join(node.path, 'blocks/index'))) return void (await world.start(node))
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 })
    writeFileSync(path, bytes, { mode: 0o600, flush: true })
    await world.start(node)
    const command = { repairs: 'repo verify --repair --timeout 20s', 'collects garbage': 'repo gc --timeout 20s' }[then]
    if (command !== undefined) await world.type(node, command)
    for (const content of listSmall(bytes)) {
      const name = content.replace(/\.+$/, '')
      const isWaiting = async () => /^pin_|^pinning/.test((await findStatus(node, content)) ?? '')
      if ((await findStatus(node, content)) !== undefined && !isOnDisk(node, content))
        world.report('a pack that was put back is deleted', `${node.id} has lost ${name} again`)
      else if (!(await world.within(60, async () => !(await isWaiting()))) && hasSoundDisk(node))
        world.report('a pack that was put back is ignored', `${node.id} still lacks ${name}`)
    }
  }

  const hasSoundDisk = ({ machine: { disk } }: Node): boolean => !disk.faultyPaths && !disk.unreadable

  return {
    faults: { packs: 2 },
    actions: {
      [FILL]: {
        kind: 'packs',
        weight: 2,
        allows: (node, copies) => isFull(node) && !node.isBusy && findAction(PIN).allows!(node, 'small', copies),
        async run(node, copies) {
          if (findAction(BEGIN).allows!(node)) await findAction(BEGIN).run(node)
          await findAction(PIN).run(node, 'small', copies, 'waits')
        },
      },
      [LOSE]: {
        kind: 'packs',
        weight: 3,
        needs: [FILL],
        allows: (node) => !node.isBusy && isFull(node) && !copies.has(node) && findPack(node),
        run: (node, end, damage) => world.occupy([node], () => lose(node, end, damage)),
      },
      '{node} gets its pack back, and {restarts|repairs|collects garbage}': {
        kind: 'packs',
        weight: 3,
        needs: [FILL, LOSE],
        allows: (node) => !node.isBusy && isRunning(node) && hasSoundDisk(node) && copies.has(node),
        run: (node, then) => world.occupy([node], () => putBack(node, then)),
      },
    },
  }
}
