import type { X509Certificate } from 'node:crypto'
import type { Caller } from '../../../base/http/caller.ts'
import type { Right } from '../../../base/http/right-list.ts'

/** A caller that holds rights without a token, such as an agent that the node runs. */
interface Holder {
  /** The policy knows the caller as `App::"subject"`, and the subject owns what the caller creates. */
  subject: string
  /** The journal records this name, such as `agent:greeter`. */
  name: string
  rights: readonly Right[]
  /** The `tokenName` and `tokenSigner` of the caller that granted the rights. */
  tokenName?: string | undefined
  tokenSigner?: string | undefined
}

/** The cell's authority, a certificate that it has signed, and that certificate's key, all in PEM. */
export interface TlsFiles {
  ca: string
  cert: string
  key: string
}

/** What other features get from `await node.load(tokens)`. */
export interface Tokens {
  /** @throws {CodedError} E_UNAUTHORIZED, or E_NO_QUORUM if the token may be newer than this node's state */
  authenticate(proof: string | X509Certificate): Caller | Promise<Caller>
  /** Signs a server certificate for these names and addresses. @returns undefined if the cell has no authority yet */
  certifyServer(hosts: readonly string[], expires: number): Promise<TlsFiles | undefined>
  /** Returns a caller that has exactly these rights and is subject to the cell's policy. */
  callerOf(holder: Holder): Caller
  /** Parses rights, and checks that their actions exist. @throws {CodedError} E_INVALID_INPUT */
  checkedRights(texts: readonly string[]): Promise<Right[]>
  /** Says why the rights that a token has passed on have ended. Its expiry does not end them. */
  withdrawalOf(tokenName: string, signer: string | undefined): string | undefined
  /** `SUBJECT/ID` of the recorded tokens that a subject had at an index of the cell's log. */
  tokensAt(subject: string, index: number): string[]
  /** Keeps the records of these tokens after their expiry, so that they can still be revoked. */
  retain(tokenNames: () => Iterable<string>): void
  /** Ends every token that a member issued or renewed. @returns the subjects of those that were valid */
  endIssuedBy(peerId: string): Promise<string[]>
  /** Encrypts a secret so that every member of the cell, and nobody else, can open it. It grows by 48 bytes. */
  seal(purpose: string, secret: Uint8Array): Promise<Uint8Array<ArrayBuffer>>
  /** @throws if the box was sealed for another purpose or cell, or was changed */
  unseal(purpose: string, box: Uint8Array): Promise<Uint8Array>
}
