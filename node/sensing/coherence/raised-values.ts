import type { LoadedConfig } from '../../base/config/load.ts'
import type { Config } from '../../base/config/schema.ts'
import { ROLES } from '../../base/host/roles.ts'
import { JOURNAL_PACE_S } from '../phase/index.ts'
import { sampleShapeOf, shortestWindow, signalConfig } from './settings.ts'

/**
 * Raises those values of the source document's file that are too small to work. Values from anywhere else stay, and
 * `checkConfig` refuses them.
 *
 * @returns the configuration to run, and a sentence for each raised value
 */
export function raiseSourceValues({ config, borrowed }: LoadedConfig): { config: Config; raised: string[] } {
  const raised: string[] = []
  const result = { ...config }
  const limits = [
    ['witness_interval', JOURNAL_PACE_S, 'the journal records no more often'],
    ['tau_max', leastWindowS(config), 'noise would fill a shorter window of this signal'],
  ] as const
  for (const name of ['master', 'emissary'] as const)
    for (const [key, leastS, reason] of limits) {
      const [file, given] = [borrowed.get(`${name}.${key}`), config[name][key]]
      const least = Math.ceil((100 * leastS) / config.kairos.tau_scale) / 100
      if (file === undefined || !(given * config.kairos.tau_scale < leastS)) continue
      result[name] = { ...result[name], [key]: least }
      raised.push(`${file}: ${name}.${key} is raised from ${given} to ${least}, because ${reason}`)
    }
  return { config: result, raised }
}

/** A window needs enough independent samples. Raw samples come in blocks of at least one cycle, so it spans a cycle too. */
function leastWindowS(config: Config): number {
  if (config.signal.source === 'none' || !ROLES[config.node.role].emissary) return 0
  const signal = signalConfig(config)
  const { step, omega } = sampleShapeOf(signal)
  const cycleS = signal.block === undefined || !(omega > 0) ? 0 : (2 * Math.PI) / omega
  return Math.max(cycleS, shortestWindow(step ?? 0, 1, config.kairos.coherence_threshold))
}
