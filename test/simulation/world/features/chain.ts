/** No two final epochs conflict without a visible recovery, and a stranger verifies a new epoch. */
import { cpSync, existsSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { Failure } from '../failure.ts'
import { NEW_OPERATOR } from '../joining.ts'
import type { Feature, Node } from '../types.ts'
import { explain, isFull, isRunning, type World } from '../world.ts'

const GONE = 'the operator of {node} is gone for good'
const EMPTY_FILE = 'bafkqaaa'

export function createFeature(world: World): Feature {
  /** The epochs that members have shown as final: the height, then the CID, then who showed it. */
  const epochs = new Map<number, Map<string, string>>()
  /** The checkpoints of the recoveries that earlier checks have seen. */
  const explained = new Set<string>()
  /** The checkpoints of all recoveries that members have shown, also of those that they have given up since. */
  const visible = new Set<string>()
  const record = (node: Node, height: number, cid: string) =>
    epochs.set(height, (epochs.get(height) ?? new Map()).set(cid, node.id))
  const followers = (): Node[] => world.members().filter(({ kind }) => kind !== 'relay')

  async function readRecovery(node: Node) {
    const status = await world.get(node, 'chain/recovery')
    for (const { checkpoint } of status?.recoveries ?? []) visible.add(checkpoint)
    return status
  }

  /** A node on a chain that the others do not follow may be ahead of them, and needs a minute to see that it stands still. */
  async function checkSameChain(node: Node, recoveries: { checkpoint: string }[]): Promise<void> {
    await world.within(90, async () => {
      const status = await readRecovery(node)
      const last = status?.recoveries.at(-1)?.checkpoint
      if (last === undefined || recoveries.some(({ checkpoint }) => checkpoint === last)) return true
      if (status.problem) throw new Failure('a member follows another chain', `${node.id}: ${status.problem.message}`)
    })
  }

  async function readEpochs(): Promise<void> {
    for (const node of followers()) await readRecovery(node)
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
      before > 0 && (recoveries.length > 0 || world.system.calendarMs > 0 || rows.every(({ height }) => height > 1))
    await world.insist(at, `epoch export latest ${needsCheckpoint ? `--from ${before} ` : ''}-o ${file}`)
    const machine = world.system.machine('stranger')
    const stranger = { id: 'stranger', machine, path: machine.home, address: at.address } as Node
    const answer = await world.ask(
      stranger,
      `epoch verify ${file} ${needsCheckpoint ? `--checkpoint ${checkpoint}` : `--genesis ${world.meshId}`}`,
    )
    if (!answer.ok) world.report('a stranger cannot verify a new epoch', explain(answer))
  }

  const readHeight = async (node: Node): Promise<number> => (await world.get(node, 'chain/recovery'))?.height ?? 0
  const canAsk = (node: Node): boolean => isFull(node) && isRunning(node)
  const locateCopy = ({ id }: Node): string => join(world.system.root, `${id}-mesh`)

  /** It gives up when an epoch does not come. */
  async function makeEpochs(at: Node, count: number): Promise<void> {
    let height = await readHeight(at)
    for (const goal = height + count; height < goal; height = await readHeight(at)) {
      await world.ask(at, `name set ${world.numbered('probe')} ${EMPTY_FILE} --timeout 5s`)
      if (!(await world.within(20, async () => (await readHeight(at)) > height))) return
    }
  }

  async function expectProgress(node: Node, at: Node): Promise<void> {
    const before = await readHeight(at)
    await makeEpochs(at, 2)
    await world.expectWithin(90, 'a node gets no new epoch although enough honest nodes run', async () => {
      const height = await readHeight(node)
      return height <= before && `${node.id} is at epoch ${height}, and ${at.id} was at ${before}`
    })
  }

  async function copyWhileStopped(node: Node, from: string, to: string): Promise<void> {
    await world.stop(node)
    rmSync(to, { recursive: true, force: true })
    cpSync(from, to, { recursive: true })
    await world.start(node)
  }

  return {
    work: { epochs: 1 },
    actions: {
      '{node} asks for {1..12} epochs': { kind: 'epochs', lastsMs: 5000, allows: canAsk, run: makeEpochs },
      '{node} must get a new epoch that {node} asks for': {
        kind: 'epochs',
        onlyInStories: 'it is a check that excuses no fault',
        run: expectProgress,
      },
      '{node} copies its epochs and votes': {
        kind: 'epochs',
        onlyInStories: 'it only prepares the return to that copy',
        run: (node) => copyWhileStopped(node, join(node.path, 'mesh'), locateCopy(node)),
      },
      '{node} goes back to its copy of the epochs and votes': {
        kind: 'epochs',
        onlyInStories: 'a signer that forgets its votes is safe only beside a node that knows them',
        allows: (node) => existsSync(locateCopy(node)),
        run: (node) => copyWhileStopped(node, locateCopy(node), join(node.path, 'mesh')),
      },
      '{node} runs chain recover without the operators that are gone': {
        kind: 'loss',
        needs: [GONE, NEW_OPERATOR, GONE],
        allows: (node) => canAsk(node) && !node.isBusy && world.cells.some(({ isGone }) => isGone),
        run(node) {
          const gone = world.cells.filter(({ isGone }) => isGone).map(({ name }) => name)
          const command = ['chain', 'recover', '--without', ...gone]
          // The command refuses while the connection to a lost machine has not timed out.
          return world.within(45, async () => !explain(await world.type(node, command)).includes('E_RECOVERY_REFUSED'))
        },
      },
    },
    /** A machine may be lost before the next checks, so its newest epoch is noted now. */
    async afterStep() {
      for (const node of followers()) {
        const [height, cid] = (await readRecovery(node))?.checkpoint?.split(':') ?? []
        if (cid !== undefined) record(node, Number(height), cid)
      }
    },
    checkDuringFaults: readEpochs,
    async check() {
      const [at] = world.fullNodes()
      if (at === undefined) return
      await checkNewEpoch(at, (await world.insist(at, 'chain status')).json)
      const { recoveries } = (await world.insist(at, 'chain status')).json
      for (const node of followers()) await checkSameChain(node, recoveries)
      // A new recovery explains that earlier answers differ, but not that the members still do.
      if (!visible.isSubsetOf(explained)) epochs.clear()
      await readEpochs()
      const [height, shown] = [...epochs].find(([, cids]) => cids.size > 1) ?? []
      if (shown)
        world.report('two final epochs conflict', `${[...shown.values()].join(' and ')} differ at epoch ${height}`)
      for (const checkpoint of visible) explained.add(checkpoint)
    },
  }
}
