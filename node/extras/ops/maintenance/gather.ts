import { randomBytes } from 'node:crypto'
import { z } from 'zod'
import { equalBytes } from '../../../../consensus/light/bytes.ts'
import { decodeExport } from '../../../../consensus/light/file.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { peerIdOf } from '../../../../protocols/shared/peer-of-key.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Asker } from '../../../base/http/caller.ts'
import { reportByStatus } from './cell-report.ts'
import { askPeer, nodeSource } from './node-source.ts'
import type { StableDocument } from './routes.ts'
import { NONCE_BYTES, openStatement, PROOF_FORMAT, proofFile, type SignedStatement } from './statement.ts'
import { survey } from './survey.ts'
import { checkStatements } from './verify.ts'

const STATEMENT_TIMEOUT_MS = 25_000

const base64 = z.base64().transform((text) => Buffer.from(text, 'base64'))
const answer = z.object({ body: base64, signature: base64 })

type SignOwn = (nonce: Uint8Array) => Promise<SignedStatement>
type Gathered = StableDocument['cells'][number] & { signed?: SignedStatement }

/** Asks the members of each cell in turn, until one of them signs a statement. */
export async function gather(node: NodeContext, signOwn: SignOwn, asker: Asker): Promise<Gathered[]> {
  const nonce = randomBytes(NONCE_BYTES)
  const self = node.membership.self.peerId
  const ask = async (key: Uint8Array): Promise<SignedStatement> => {
    if (peerIdOf(key) === self) return signOwn(nonce)
    const request = { what: 'stable', params: { nonce: nonce.toString('hex') } }
    return {
      key,
      ...answer.parse(
        await askPeer(node, peerIdOf(key), request, { signal: asker.signal, timeoutMs: STATEMENT_TIMEOUT_MS }),
      ),
    }
  }
  const rank = (key: Uint8Array): number => (peerIdOf(key) === self ? 0 : node.network.link(peerIdOf(key)) ? 1 : 2)
  return Promise.all(
    node.chain.state.operators.map(async ({ cell, members }): Promise<Gathered> => {
      const failures: string[] = []
      for (const key of members.toSorted((a, b) => rank(a) - rank(b))) {
        const signed = await ask(key).catch((error: unknown) => void failures.push(codeOf(error)))
        asker.signal.throwIfAborted()
        if (signed === undefined) continue
        const said = openStatement(signed)
        if (said?.cell === cell && said.mesh === node.membership.meshId && equalBytes(said.nonce, nonce))
          return {
            cell,
            epoch: said.epoch,
            versions: said.versions,
            missing: said.missing,
            signer: peerIdOf(key),
            signed,
          }
        failures.push('E_STABLE_FILE')
      }
      const report = reportByStatus(await survey(nodeSource(node, asker), (other) => other === cell), cell)
      // The report names the members that are away. After any other failure, the cell may still be at work.
      const failure = failures.find((code) => code !== 'E_PEER_UNREACHABLE')
      if (failure !== undefined)
        report.missing.push({ check: 'cell', message: `no member gave a statement (${failure})` })
      return { ...report, signer: null }
    }),
  )
}

/** @throws {CodedError} E_NOT_STABLE */
export async function proofOf(
  node: NodeContext,
  cells: readonly Gathered[],
  from: number | undefined,
): Promise<Uint8Array> {
  const statements = cells.map(({ cell, missing: [first], signed }) => {
    if (first !== undefined)
      throw new CodedError('E_NOT_STABLE', `cell ${cell} is not stable: ${first.message}`, {
        hint: `${kairos('stable --wait')} waits until it is`,
      })
    if (signed !== undefined) return signed
    throw new CodedError('E_NOT_STABLE', `no member of cell ${cell} has signed a statement`, {
      hint: 'check that this node reaches a full node of that cell, and try again',
    })
  })
  const epoch = await node.chain.exportEpoch('latest', from)
  try {
    checkStatements(statements, decodeExport(epoch).state)
  } catch (cause) {
    throw new CodedError('E_NOT_STABLE', 'the latest epoch on this node does not prove who signed the statements', {
      hint: 'ask a full node, or try again after the next epoch',
      cause,
    })
  }
  return proofFile.encode({ format: PROOF_FORMAT, statements, epoch })
}
