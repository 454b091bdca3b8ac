import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { rest } from '../../../../protocols/shared/pause.ts'
import type { SyncEpoch } from '../../../../protocols/sync/index.ts'
import { type Source, type SyncRun } from './sync-peers.ts'

/** The number of other peers that each check asks, to see whether the followed peer keeps up. */
const ASKED_AT_CHECK = 2

/**
 * Streams final epochs from one peer. It ends when the peer goes silent, sends an invalid epoch or falls behind the
 * others, when an epoch that was held back must be fetched again, or when this node becomes a validator.
 *
 * @throws what `take` throws
 */
export async function followOne(run: SyncRun, source: Source): Promise<void> {
  const { client, chain, peers } = run
  const ended = new AbortController()
  const signal = anySignal([run.signal, ended.signal])
  const watching = watch(run, source, signal).then(() => ended.abort())
  let reached = chain.height
  try {
    for await (const followed of read(client.follow(source.peer, chain.height + 1, signal), (error) => {
      if (!signal.aborted) peers.failed(source.peer, error)
    })) {
      if (chain.height < reached) return
      if ('head' in followed) peers.heard(source.peer, followed.head.height)
      else if (!(await accept(run, source, followed.epoch))) return
      if (run.participant.state.duty === 'voting') return
      reached = Math.max(reached, chain.height)
    }
  } finally {
    ended.abort()
    await watching
  }
}

/** Ends the stream if the peer fails. Errors of the consuming loop are not caught. */
async function* read<T>(stream: AsyncGenerator<T>, onFailed: (error: unknown) => void) {
  try {
    for (;;) {
      const next = await stream.next().catch((error: unknown) => {
        onFailed(error)
        return undefined
      })
      if (next === undefined || next.done === true) return
      yield next.value
    }
  } finally {
    await stream.return(undefined)
  }
}

/** @returns false if the epoch is invalid */
async function accept({ chain, verify, take, peers }: SyncRun, source: Source, epoch: SyncEpoch): Promise<boolean> {
  peers.heard(source.peer, epoch.height)
  if (epoch.height <= chain.height) return true
  const held = await verify([epoch])
  if (typeof held === 'number') {
    await take()
    peers.helped(source.peer)
  } else if (epoch.height > chain.height) {
    peers.lied(source.peer, held)
    return false
  }
  return true
}

/** Resolves when an epoch that others had at one check is still missing here at the next. */
async function watch(
  { chain, peers, options, restsWith }: SyncRun,
  source: Source,
  signal: AbortSignal,
): Promise<void> {
  for (let said = 0; ;) {
    await rest(options.checkMs, signal)
    if (signal.aborted) return
    if (chain.height < said) {
      return peers.failed(
        source.peer,
        new CodedError('E_SYNC_BEHIND', `it is behind its peers, which have epoch ${said}`),
      )
    }
    if (restsWith?.(source.peer) === true) {
      // Only a new answer replaces a claim, so a false one would otherwise last as long as the rest.
      if (peers.best > chain.height) await peers.ask(signal, ASKED_AT_CHECK)
      continue
    }
    const others = await peers.ask(signal, ASKED_AT_CHECK, source.peer)
    said = Math.max(0, ...others.map(({ height }) => height))
  }
}
