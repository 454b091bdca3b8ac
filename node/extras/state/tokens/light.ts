// A light node has no agreed state. It verifies a token's signatures itself, and asks its cell whether the token stands.
import { setMaxListeners } from 'node:events'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { BoundedMap } from '../../../../protocols/shared/bounded.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Caller } from '../../../base/http/caller.ts'
import { serve } from '../../../base/http/serve.ts'
import type { Grant } from './blocks.ts'
import { limitedCaller } from './caller.ts'
import { documentOf } from './ledger.ts'
import { authorizeNames } from '../../../files/names/index.ts'
import { showOwnToken } from './routes.ts'
import { TokenStatusAsker, unchecked, type Verdict } from './status-query.ts'
import { endError, recordName } from './token-status.ts'
import type { Tokens } from './types.ts'
import { grantIn } from './verifier.ts'
import { withLastingExpiry } from './refusals.ts'

const MAX_CACHED = 4096
const RECHECK_MS = 1000
/** A stream outlasts an election, and ends if the cell has not confirmed its token for this long. */
const MAX_UNCONFIRMED_MS = 10_000

/** A token in use. It lives as long as its caller or that caller's signal. */
interface ActiveToken {
  grant: Grant
  verdict: Verdict
  caller: Caller
  ending: AbortController
  isAsking: boolean
}

class LightVerifier {
  readonly #asker: Pick<TokenStatusAsker, 'ask'>
  readonly #now: () => number
  readonly #grants = new BoundedMap<string, Grant>(MAX_CACHED)
  readonly #held = new Map<string, WeakRef<ActiveToken>>()
  readonly #byUser = new WeakMap<Caller | AbortSignal, ActiveToken>()

  constructor(asker: Pick<TokenStatusAsker, 'ask'>, now: () => number) {
    this.#asker = asker
    this.#now = now
  }

  /** Asks the cell for every request, so that a revoked token is refused at once. */
  async authenticate(token: string): Promise<Caller> {
    const grant = this.#grants.get(token) ?? grantIn(token)
    throwIf(endError('valid', grant, this.#now()))
    const verdict = await this.#asker.ask(grant)
    const known = this.#held.get(token)?.deref()
    if (known !== undefined) this.#learn(known, verdict)
    throwIf(endError(verdict.standing, grant, this.#now()))
    if (known?.ending.signal.aborted === false) return known.caller
    this.#grants.set(token, grant)
    const held = this.#hold(grant, verdict)
    this.#held.set(token, new WeakRef(held))
    return held.caller
  }

  heldBy(caller: Caller): Pick<ActiveToken, 'grant' | 'verdict'> | undefined {
    return this.#byUser.get(caller)
  }

  /** Ends the streams of tokens that have ended, and asks again about the others. */
  recheck(): void {
    for (const [token, reference] of this.#held) {
      const held = reference.deref()
      if (held === undefined || this.#end(held) !== undefined) this.#held.delete(token)
      else if (!held.isAsking && performance.now() - held.verdict.askedAt >= RECHECK_MS) {
        held.isAsking = true
        void this.#asker
          .ask(held.grant)
          .then((verdict) => this.#learn(held, verdict))
          .catch(() => undefined)
          .then(() => (held.isAsking = false))
      }
    }
  }

  #hold(grant: Grant, verdict: Verdict): ActiveToken {
    const ending = new AbortController()
    setMaxListeners(0, ending.signal)
    const caller = limitedCaller({
      ...grant,
      name: `token:${grant.subject}`,
      tokenName: recordName(grant),
      policy: () => held.verdict.policy,
      end: () => this.#end(held),
      ended: () => ending.signal,
    })
    const held: ActiveToken = { grant, verdict, caller, ending, isAsking: false }
    this.#byUser.set(caller, held).set(ending.signal, held)
    return held
  }

  #learn(held: ActiveToken, verdict: Verdict): void {
    if (verdict.askedAt >= held.verdict.askedAt || verdict.standing !== 'valid') held.verdict = verdict
    this.#end(held)
  }

  #end({ grant, verdict, ending }: ActiveToken): CodedError | undefined {
    const isOld = performance.now() - verdict.askedAt > MAX_UNCONFIRMED_MS
    const error = endError(verdict.standing, grant, this.#now())
    if (error !== undefined || isOld) ending.abort(error ?? unchecked('its cell has not answered for 10 s'))
    return ending.signal.reason
  }
}

function throwIf(error: Error | undefined): void {
  if (error !== undefined) throw error
}

export function createOnLightNode(node: NodeContext): RunningFeature<Tokens> {
  const verifier = new LightVerifier(new TokenStatusAsker(node), node.clock.latest)
  node.api.authorize(authorizeNames(node))
  const authenticate = (proof: unknown): Promise<Caller> => {
    if (typeof proof === 'string') return verifier.authenticate(proof)
    throw new CodedError('E_UNAUTHORIZED', 'a light node accepts tokens, but no client certificates')
  }
  const describe = serve(showOwnToken, ({ caller }) => {
    const held = verifier.heldBy(caller)
    if (held !== undefined) return { ...documentOf(held.grant, held.verdict.renewUntil), isRenewable: false }
    throw new CodedError('E_INVALID_INPUT', 'the call was not made with a capability token')
  })
  return {
    // Only features of full nodes use the rest.
    provides: { authenticate: withLastingExpiry(node, authenticate) } as Tokens,
    handlers: [describe],
    answers: { async *tokens() {} },
    tasks: [{ name: 'recheck tokens', everyMs: 250, isPunctual: true, run: () => verifier.recheck() }],
  }
}
