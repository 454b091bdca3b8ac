/** A node lies to its peers about the chain. It runs the product, and the hooks of `system/build.ts` change what it sends. */
import { decode, encode } from '@ipld/dag-cbor'
import type { SyncChain, SyncEpoch } from '../../../../protocols/sync/index.ts'
import { decodeMessage } from '../../../../wasm/bft/messages.ts'
import type { Feature, Node } from '../types.ts'
import { isFull, isRunning } from '../world.ts'

/** A liar that hides its later epochs keeps this many of the earlier ones, even if its store prunes them. */
const REMEMBERED_EPOCHS = 8

type Lie = (honest: SyncChain) => Partial<SyncChain>

function stripExtensions(epoch: SyncEpoch | undefined): SyncEpoch | undefined {
  if (epoch === undefined) return undefined
  const [height, round, value, signatures] = decode<any[]>(epoch.certificate)
  return { ...epoch, certificate: encode([height, round, value, signatures.map((one) => one.slice(0, 2))]) }
}

const LIES: Record<string, Lie> = {
  'strips the vote extensions from its epochs': (honest) => ({
    epoch: (...asked) => honest.epoch(...asked).then(stripExtensions),
  }),
  'claims to have pruned its epochs': (honest) => ({
    head: () => ({ ...honest.head(), lowest: honest.head().height + 1 }),
  }),
  'promises epochs that do not exist': (honest) => ({
    head: () => ({ ...honest.head(), height: honest.head().height + 2000 }),
  }),
}

export function createFeature(): Feature {
  /** These are keyed by the machine's home directory. */
  const chains = new Map<string, SyncChain>()
  const lies = new Map<string, Lie[]>()
  const withheldHeights = new Map<string, number>()
  const voters = new Map<string, 'prevotes' | 'silent'>()

  const addLie = ({ machine: { home } }: Node, lie: Lie) => lies.set(home, [...(lies.get(home) ?? []), lie])
  /** Only one node lies at a time. */
  const canLie = (node: Node): boolean =>
    isRunning(node) && chains.has(node.machine.home) && lies.keys().every((home) => home === node.machine.home)

  Object.assign(globalThis, {
    falsifyChain(home: string, honest: SyncChain): SyncChain {
      chains.set(home, honest)
      function told(): SyncChain {
        const chain = { ...honest }
        for (const lie of lies.get(home) ?? []) Object.assign(chain, lie({ ...chain }))
        return chain
      }
      const epoch: SyncChain['epoch'] = async (height, mayBeThin) => {
        const found = await told().epoch(height, mayBeThin)
        return withheldHeights.get(home) === height ? stripExtensions(found) : found
      }
      return { ...honest, head: () => told().head(), epoch }
    },
    withholdsVote(home: string, bytes: Uint8Array): boolean {
      if (voters.has(home) && decodeMessage(bytes).kind === 'precommit') voters.set(home, 'silent')
      return voters.get(home) === 'silent'
    },
  })

  return {
    faults: { lies: 2 },
    actions: {
      [`{node} {${Object.keys(LIES).join('|')}}`]: {
        kind: 'lies',
        weight: 3,
        allows: canLie,
        run: (node, lie) => addLie(node, LIES[lie]),
      },
      '{node} hides all later epochs': {
        kind: 'lies',
        allows: canLie,
        async run(node) {
          const chain = chains.get(node.machine.home)!
          const [head, kept] = [chain.head(), new Map<number, SyncEpoch | undefined>()]
          for (let height = head.height; height > Math.max(0, head.height - REMEMBERED_EPOCHS); height--)
            kept.set(height, await chain.epoch(height, false).catch(() => undefined))
          addLie(node, (honest) => ({
            head: () => head,
            epoch: async (height, mayBeThin) => kept.get(height) ?? honest.epoch(height, mayBeThin),
          }))
        },
      },
      '{node} keeps its next precommit to itself, and falls silent': {
        kind: 'lies',
        allows: (node) => canLie(node) && isFull(node) && voters.size === 0,
        run: (node) => voters.set(node.machine.home, 'prevotes'),
      },
      // An honest node that has stopped in the middle of a replay does the same, so this outlasts the faults.
      '{node} never passes on the vote extensions of its newest epoch': {
        kind: 'lies',
        onlyInStories: 'it outlasts the faults, so another node must have the extensions',
        allows: canLie,
        run: ({ machine: { home } }) => withheldHeights.set(home, chains.get(home)!.head().height),
      },
    },
    endFaults() {
      lies.clear()
      voters.clear()
    },
  }
}
