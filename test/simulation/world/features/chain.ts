/** No two final epochs conflict without a visible recovery, and a stranger verifies a new epoch. */
import { join } from 'node:path'
import type { Feature, Node } from '../types.ts'
import { explain, isRunning, type World } from '../world.ts'

const EMPTY_FILE = 'bafkreihdwdcefgh4dqkjv67uzcmw7ojee6xedzdetojuzjevtenxquvyku'

export function createFeature(world: World): Feature {
  /** The epochs that members have shown as final: the height, then the CID, then who showed it. */
  const epochs = new Map<number, Map<string, string>>()
  /** The checkpoints of the recoveries that earlier checks have seen. */
  const explained = new Set<string>()
  const record = (node: Node, height: number, cid: string) =>
    epochs.set(height, (epochs.get(height) ?? new Map()).set(cid, node.id))
  const followers = (): Node[] => world.members().filter(({ kind }) => kind !== 'relay')

  async function readEpochs(): Promise<void> {
    for (const node of followers().filter(isRunning))
      for (const { height, cid } of (await world.ask(node, 'epoch ls --limit 100 --timeout 5s')).rows)
        record(node, height, cid)
  }

  /** The stranger knows the id of the mesh, or after a recovery a checkpoint that the operators have published since. */
  async function checkNewEpoch(at: Node, { height: before, recoveries }): Promise<void> {
    // On a pruned chain, the checkpoint of `chain status` is an earlier epoch.
    const { rows } = await world.insist(at, 'epoch ls --limit 100')
    const checkpoint = `${before}:${rows.find(({ height }) => height === before)?.cid}`
    // The cell attests a changed name in an epoch.
    await world.insist(at, `name set ${world.numbered('probe')} ${EMPTY_FILE}`)
    for (const node of followers())
      await world.expectWithin(90, 'the chain does not grow although doctor is content', async () => {
        const height = (await world.get(node, 'chain/recovery'))?.height
        return !(height > before) && `${node.id} is at epoch ${height}, and ${at.id} was at ${before}`
      })
    const file = join(world.system.root, world.numbered('epoch'))
    // A node that has skipped epochs may know no path from the genesis.
    const needsCheckpoint =
      recoveries.length > 0 || world.system.calendarMs > 0 || rows.every(({ height }) => height > 1)
    await world.insist(at, `epoch export latest ${needsCheckpoint ? `--from ${before} ` : ''}-o ${file}`)
    const machine = world.system.machine('stranger')
    const stranger = { id: 'stranger', machine, path: machine.home, address: at.address } as Node
    const answer = await world.ask(
      stranger,
      `epoch verify ${file} ${needsCheckpoint ? `--checkpoint ${checkpoint}` : `--genesis ${world.meshId}`}`,
    )
    if (!answer.ok) world.report('a stranger cannot verify a new epoch', explain(answer))
  }

  return {
    /** A machine may be lost before the next checks, so its newest epoch is noted now. */
    async afterStep() {
      for (const node of followers()) {
        const [height, cid] = (await world.get(node, 'chain/recovery'))?.checkpoint?.split(':') ?? []
        if (cid !== undefined) record(node, Number(height), cid)
      }
    },
    checkDuringFaults: readEpochs,
    async check() {
      const [at] = world.fullNodes()
      if (at === undefined) return
      await checkNewEpoch(at, (await world.insist(at, 'chain status')).json)
      const { recoveries } = (await world.insist(at, 'chain status')).json
      // A new recovery explains that earlier answers differ, but not that the members still do.
      if (recoveries.some(({ checkpoint }) => !explained.has(checkpoint))) epochs.clear()
      await readEpochs()
      const [height, shown] = [...epochs].find(([, cids]) => cids.size > 1) ?? []
      if (shown)
        world.report('two final epochs conflict', `${[...shown.values()].join(' and ')} differ at epoch ${height}`)
      for (const { checkpoint } of recoveries) explained.add(checkpoint)
    },
  }
}
