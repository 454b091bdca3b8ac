import type { X509Certificate } from 'node:crypto'
import { setMaxListeners } from 'node:events'
import { featureMapKeys } from '../../../../consensus/cell-state/index.ts'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import { BoundedMap } from '../../../../protocols/shared/bounded.ts'
import type { AttestingState } from '../../../mesh/cell/index.ts'
import type { Caller } from '../../../base/http/caller.ts'
import type { Grant } from './blocks.ts'
import { limitedCaller } from './caller.ts'
import { grantOfCertificate } from './certificates.ts'
import type { Policy } from './policy.ts'
import { endError, recordName, signerOf, tokenStatusOf, type TokenStatus } from './token-status.ts'
import { readToken } from './token.ts'

const MAX_CACHED = 4096
const BY_TOKEN = ['tokens', 'token-keys'].map(featureMapKeys)
const STOLEN = featureMapKeys('token-stolen')

type Cell = Pick<AttestingState, 'tree' | 'read' | 'requireCurrent' | 'lacksLeader'>

/** A token whose signatures have been verified. */
interface Verified {
  grant: Grant
  caller: Caller
  standing: TokenStatus
  /** The verifier's version at which `standing` was read. */
  version: number
  ending?: AbortController
}

/** Turns tokens into callers, and ends those callers when their tokens end. */
export class Verifier {
  readonly #cell: Cell
  readonly #now: () => number
  readonly #policy: () => Policy | undefined
  readonly #cache = new BoundedMap<string | bigint, Verified>(MAX_CACHED)
  readonly #byCaller = new WeakMap<Caller, Verified>()
  /** Tokens whose `ended` signal is in use. They are held weakly, because a holder can derive any number of tokens. */
  readonly #watched = new Set<WeakRef<Verified>>()
  readonly #bySignal = new WeakMap<AbortSignal, Verified>()
  /** Grows whenever the cell's record of tokens changes. */
  #version = 0

  constructor(cell: Cell, now: () => number, policy: () => Policy | undefined) {
    this.#cell = cell
    this.#now = now
    this.#policy = policy
  }

  /** @throws {CodedError} E_UNAUTHORIZED, E_NO_QUORUM */
  authenticate(proof: string | X509Certificate): Caller | Promise<Caller> {
    const cached = this.#cache.get(cacheKeyOf(proof))
    return cached === undefined ? this.#verify(proof) : this.#confirm(cached)
  }

  /** Only a token that stands here makes the node ask its cell. */
  #confirm(verified: Verified): Caller | Promise<Caller> {
    const caller = this.#callerOf(verified)
    return this.#requireCurrent()?.then(() => this.#callerOf(verified)) ?? caller
  }

  #requireCurrent(): Promise<void> | undefined {
    return this.#cell.requireCurrent()?.catch((cause: unknown) => {
      const error = new CodedError('E_NO_QUORUM', `the token may have been revoked, and ${messageOf(cause)}`, {
        hint: 'call a node that has a quorum, or use this node’s own api.token',
      })
      for (const reference of this.#watched) reference.deref()?.ending?.abort(error)
      this.#watched.clear()
      throw error
    })
  }

  /** @returns undefined for a caller without a token */
  grantOf(caller: Caller): Grant | undefined {
    return this.#byCaller.get(caller)?.grant
  }

  /** @param changed - keys of the agreed state; undefined if any of them may have changed */
  onChange(changed?: readonly string[]): void {
    const names = new Set<string>()
    for (const key of changed ?? [])
      for (const start of BY_TOKEN) if (key.startsWith(start)) names.add(key.slice(start.length))
    const isAny = changed === undefined || changed.some((key) => key.startsWith(STOLEN))
    if (!isAny && names.size === 0) return
    this.#version++
    this.#endWhere((grant) => isAny || names.has(recordName(grant)))
  }

  /** Ends the streams of expired tokens, and those of all tokens if this node is cut off. */
  endStreams(): void {
    const now = this.#now()
    this.#endWhere(({ expires }) => now >= expires)
    if (this.#watched.size > 0 && this.#cell.lacksLeader) this.#requireCurrent()?.catch(() => undefined)
  }

  #endWhere(isConcerned: (grant: Grant) => boolean): void {
    for (const reference of this.#watched) {
      const verified = reference.deref()
      if (verified === undefined || (isConcerned(verified.grant) && this.#end(verified) !== undefined))
        this.#watched.delete(reference)
    }
  }

  async #verify(proof: string | X509Certificate): Promise<Caller> {
    const read = () => (typeof proof === 'string' ? grantIn(proof) : grantOfCertificate(this.#cell.tree, proof))
    let verified = this.#verifiedOf(read())
    const isUnrecorded = verified.standing === 'unknown' || verified.standing === 'replaced'
    if (isUnrecorded && this.#now() < verified.grant.expires) {
      // Another member may have issued the token a moment ago.
      await this.#cell.read()
      verified = this.#verifiedOf(read())
    }
    const caller = this.#confirm(verified)
    this.#cache.set(cacheKeyOf(proof), verified)
    return caller
  }

  #verifiedOf(grant: Grant): Verified {
    const caller = limitedCaller({
      ...grant,
      name: `token:${grant.subject}`,
      tokenName: recordName(grant),
      tokenSigner: signerOf(this.#cell.tree, grant),
      policy: this.#policy,
      end: () => this.#end(verified),
      ended: () => this.#signalOf(verified),
    })
    const verified: Verified = {
      grant,
      caller,
      standing: tokenStatusOf(this.#cell.tree, grant),
      version: this.#version,
    }
    this.#byCaller.set(caller, verified)
    return verified
  }

  #callerOf(verified: Verified): Caller {
    const error = this.#end(verified)
    if (error !== undefined) throw error
    return verified.caller
  }

  /** Returns the reason why the token is not valid now, and aborts its signal with that reason. */
  #end(verified: Verified): CodedError | undefined {
    if (verified.version !== this.#version) {
      verified.standing = tokenStatusOf(this.#cell.tree, verified.grant)
      verified.version = this.#version
    }
    const error = endError(verified.standing, verified.grant, this.#now())
    if (error !== undefined) verified.ending?.abort(error)
    // A token that only a wrong clock or a lost quorum had ended needs a new signal.
    else if (verified.ending?.signal.aborted === true) delete verified.ending
    return error
  }

  #signalOf(verified: Verified): AbortSignal {
    if (verified.ending === undefined) {
      verified.ending = new AbortController()
      // Every open stream of the token listens.
      setMaxListeners(0, verified.ending.signal)
      this.#bySignal.set(verified.ending.signal, verified)
      if (this.#end(verified) === undefined) this.#watched.add(new WeakRef(verified))
    }
    return verified.ending.signal
  }
}

/** Fingerprints are public, so no text that is sent as a token may have the same key in the cache. */
function cacheKeyOf(proof: string | X509Certificate): string | bigint {
  return typeof proof === 'string' ? proof : BigInt(`0x${proof.fingerprint256.replaceAll(':', '')}`)
}

export function grantIn(token: string): Grant {
  try {
    return readToken(token)
  } catch (error) {
    if (!(error instanceof CodedError)) throw error
    throw new CodedError('E_UNAUTHORIZED', error.message, { hint: error.hint! })
  }
}
