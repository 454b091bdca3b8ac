// What optional features add to `kairos invite`.
import type { Ticket, TpmEvidence } from '../../../protocols/admission/types.ts'
import type { Io } from '../../base/cli/io.ts'
import type { NodeContext } from '../../base/host/node-context.ts'

/** Decides on tickets that require a TPM. */
export interface TpmGate {
  /** Has the cell agree on the roots of a ticket that is valid for so long. @returns their digest */
  publish(pem: string, seconds: number): Promise<string>
  /** Throws a refusal or a challenge. @returns a function that enrols the TPM */
  check(ticket: Ticket, peerId: string, shown: TpmEvidence | undefined): Promise<() => Promise<void>>
}

declare module '../../base/host/feature.ts' {
  interface Feature {
    /**
     * Serves `invite --folder`. `issue` makes a ticket with these rights, and returns its expiry in Unix milliseconds. For a
     * phone it also gets the public port that serves the page.
     */
    inviteToFolder?(
      node: NodeContext,
      request: { folder: string; as: 'owner' | 'writer' | 'reader'; phone: boolean },
      issue: (rights: string[], host?: { origin: string; address: string }) => Promise<number>,
      signal: AbortSignal,
    ): Promise<{ id: string; name: string }>
    /** Offers a person at a terminal to open the public port that `invite --phone` needs. */
    setUpForPhone?: () => Promise<{ offer(io: Io): Promise<void> }>
    /** Serves `invite --require-tpm`. */
    tpmGate?(node: NodeContext): Promise<TpmGate>
  }
}
