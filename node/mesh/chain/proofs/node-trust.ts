// What a member knows about its chain, for the commands that verify a proof beside it.
import { readFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { cidText } from '../../../../consensus/light/text.ts'
import { encodeSet } from '../../../../consensus/light/wire.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { writeFileDurable } from '../../../base/storage/files.ts'
import type { NodeTrust } from './routes.ts'

const FILE = 'trust.json'
/** After a crash, the file is at most this part of the trusting period behind the chain. */
const STALE_SHARE = 1 / 10

export const base64Of = (bytes: Uint8Array): string => bytes.toBase64()

/**
 * @param asked - the CID that this node has at the height in question
 * @throws {CodedError} E_LIGHT_TRUST_EXPIRED while the node's epochs rest on the word of another cell
 */
export function trustOfNode({ chain: { state, trust }, membership }: NodeContext, asked?: Uint8Array): NodeTrust {
  if (trust.isUnconfirmed)
    throw new CodedError('E_LIGHT_TRUST_EXPIRED', 'nobody has confirmed the epochs of this node since its absence', {
      hint: `run ${kairos('chain follow HEIGHT:CID')} with a checkpoint from a node that you trust`,
    })
  return {
    node: membership.self.name,
    mesh: cidText(state.mesh),
    trustingMs: state.policy.trustingMs,
    head: {
      height: state.height,
      cid: cidText(state.head),
      timeMs: state.time,
      recovered: state.recovery?.height ?? null,
      validators: base64Of(encodeSet(state.validators)),
    },
    members: state.operators.flatMap(({ members }) => members.map(base64Of)),
    cid: asked === undefined ? null : cidText(asked),
  }
}

/** Leaves the node's trust in a file for the time when it does not run. @returns a function that stops this */
export function keepTrust(node: NodeContext): () => Promise<void> {
  let [written, writtenAt, isBehind, writing] = ['', 0, false, Promise.resolve()]
  const write = async (): Promise<void> => {
    if (!isBehind) return
    isBehind = false
    try {
      await writeFileDurable(resolve(node.paths.data, '../mesh', FILE), JSON.stringify(trustOfNode(node)))
    } catch (error) {
      node.log.forComponent('kairos:mesh').debug(`${FILE} was not written`, { reason: messageOf(error) })
    }
  }
  const unlisten = node.chain.onFinal(({ block }, { policy, operators, time }) => {
    const facts = [
      policy.trustingMs,
      block.header.nextValidators,
      operators.map(({ members }) => members.length),
    ].join()
    isBehind = true
    if (node.chain.trust.isUnconfirmed) return
    if (facts === written && Math.abs(time - writtenAt) < policy.trustingMs * STALE_SHARE) return
    written = facts
    writtenAt = time
    writing = writing.then(write)
  })
  return () => {
    unlisten()
    return writing.then(write)
  }
}

/** @returns undefined if the file is missing or cannot be read, because a verifier needs no node */
export async function readTrust(directory: string): Promise<NodeTrust | undefined> {
  const { nodeTrust } = await import('./routes.ts')
  return readFile(join(directory, FILE), 'utf8')
    .then((text) => nodeTrust.parse(JSON.parse(text)))
    .catch(() => undefined)
}
