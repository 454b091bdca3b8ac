import { CodedError } from '../../../protocols/shared/errors.ts'
import { scopeOfHost } from '../../mesh/network/index.ts'
import { allFeatures } from '../../base/host/catalog.ts'
import { checkSignal, type SignalConfig } from '../inputs/index.ts'
import { engineInit, sampleShapeOf, signalConfig } from './settings.ts'
import { transducerParams, type TransducerConfig } from '../phase/index.ts'
import { ROLES } from '../../base/host/roles.ts'
import { checkPower } from '../../base/config/power.ts'
import type { Config } from '../../base/config/schema.ts'

/**
 * Checks the rules that involve several keys. The node does not start on a configuration that fails here.
 *
 * @throws {CodedError} E_API_EXPOSED: the API on a public address without TLS
 * @throws {CodedError} E_CONFIG_INVALID, E_SIGNAL_CONFIG: keys of `https` or of `signal` that do not go together
 * @throws {CodedError} E_WINDOW_UNDER_CYCLE, E_WINDOW_TOO_SHORT: a window that this signal cannot fill
 *   (docs/internals/coherence.md §6, §8)
 */
export function checkConfig(config: Config): void {
  checkApi(config.api)
  for (const feature of allFeatures()) feature.checkConfig?.(config)
  checkPower(config)
  const { role } = config.node
  if (config.signal.source === 'none' || !ROLES[role].emissary) return
  checkReference(config.signal)
  const signal = signalConfig(config)
  const { emissary, master } = engineInit(config, role, sampleShapeOf(signal))
  for (const transducer of [emissary, master]) {
    if (transducer === undefined) continue
    checkWindow(signal, transducer)
    transducerParams(transducer)
  }
}

/** Names the transducer in the error, because two transducers share the signal. */
function checkWindow(signal: SignalConfig, { name, window }: TransducerConfig): void {
  try {
    checkSignal(signal, 'tauMax' in window ? window.tauMax : undefined)
  } catch (error) {
    if (!(error instanceof CodedError)) throw error
    throw new CodedError(error.code, `${name}: ${error.message}`, { hint: error.hint, cause: error })
  }
}

function checkApi({ host, tls, insecure_listen: insecure }: Config['api']): void {
  if (scopeOfHost(host) === 'machine' || tls !== undefined || insecure) return
  throw new CodedError('E_API_EXPOSED', `api.host ${host} can be reached from other machines, and there is no TLS`, {
    hint: 'set api.tls.cert and api.tls.key, or api.host to 127.0.0.1, or allow it with api.insecure_listen (--insecure-listen)',
  })
}

function checkReference({ reference, key }: Config['signal']): void {
  if ((reference === 'keyed') === (key !== undefined)) return
  const hint =
    key === undefined
      ? 'set signal.key to 64 random hex digits'
      : 'set signal.reference to keyed, or leave signal.key out'
  throw new CodedError('E_SIGNAL_CONFIG', 'signal.reference: keyed and signal.key must be set together', { hint })
}
