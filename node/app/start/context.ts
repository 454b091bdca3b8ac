import { clock as timeFeature } from '../../mesh/time/feature.ts'
import { coherence } from '../../sensing/coherence/feature.ts'
import type { EarlyContext, Parts } from '../../base/host/node-context.ts'
import type { Agreeing } from './consensus.ts'
import type { Runtime } from './runtime.ts'

/** These stores have no prefix. A new name would hide their rows from the replaced release after a rollback. */
const UNPREFIXED_STORES = ['phase']

/** What a feature can use once the network, the cell and the chain run. */
export function earlyContext(runtime: Runtime, services: Agreeing): EarlyContext {
  const { config, paths, events, log, metrics, scheduler, fatal } = runtime
  const { clock, membership, privateKey, network, refusals, judge, cell, chain, database } = services
  // The clock is the first feature that starts.
  const time = () => runtime.features.use(timeFeature)
  return {
    config,
    paths,
    clock,
    meshTime: {
      now: () => time().now(),
      keep: () => time().keep(),
      waiting: () => time().waiting(),
      boundMs: () => time().boundMs(),
      fromHost: (hostMs) => time().fromHost(hostMs),
    },
    meshRounds: {
      offset: () => time().offset(),
      hurry: () => time().hurry(),
      listen: (onRound) => void (time().onRound = onRound),
    },
    scheduler,
    membership,
    privateKey,
    network,
    refusals,
    cell,
    cellState: cell?.state,
    chain,
    events,
    log,
    metrics,
    use: (feature) => runtime.features.use(feature),
    load: (feature) => runtime.features.load(feature),
    ifRunning: (feature) => runtime.features.ifRunning(feature),
    store: (name) =>
      services.sealing?.stores.get(name) ??
      database.sublevel(UNPREFIXED_STORES.includes(name) ? name : `feature-${name}`),
    compact: (store, from, to) => database.compact(store, from, to),
    judge,
    fatal,
    stop: () => void runtime.stop(),
  }
}

/** Adds content and pins, and the service of coherence, which many features read. */
export function partsOf(early: EarlyContext, stored: Pick<Parts, 'content' | 'pins'>): Parts {
  return { ...early, ...early.use(coherence), ...stored }
}
