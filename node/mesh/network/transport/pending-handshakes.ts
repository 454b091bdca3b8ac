import { CodedError } from '../../../../protocols/shared/errors.ts'
import { MAX_PENDING } from '../limits.ts'

/** The part of a connection that is needed to abort its handshake. */
export interface PendingConnection {
  abort(error: Error): void
  addEventListener(type: 'close', listener: () => void, options: { once: true }): void
}

/** Tracks pending handshakes, oldest first. At the limit the oldest is aborted, never the new one. */
export class PendingHandshakes {
  readonly #owners = new Map<PendingConnection, string>()

  add(owner: string, knock: PendingConnection, maxOfOwner: number): void {
    const ofOwner = [...this.#owners].filter(([, other]) => other === owner)
    const crowded = ofOwner.length >= maxOfOwner ? ofOwner[0]?.[0] : this.#oldestWhenFull()
    if (crowded !== undefined) {
      this.remove(crowded)
      crowded.abort(new CodedError('E_HANDSHAKE_CROWDED', 'too many handshakes under way'))
    }
    this.#owners.set(knock, owner)
    knock.addEventListener('close', () => this.remove(knock), { once: true })
  }

  remove(knock: PendingConnection): void {
    this.#owners.delete(knock)
  }

  #oldestWhenFull(): PendingConnection | undefined {
    return this.#owners.size < MAX_PENDING ? undefined : this.#owners.keys().next().value
  }
}
