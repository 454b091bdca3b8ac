import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { Config } from './schema.ts'

/** In low power, the node wakes this often for its tasks, its report and the chain. */
export const LOW_POWER_TICK_MS = 60_000

/** @throws {CodedError} E_CONFIG_INVALID for low power in a role on which other nodes depend */
export function checkPower({ power, node }: Pick<Config, 'power' | 'node'>): void {
  if (power !== 'low' || node.role === 'light') return
  throw new CodedError('E_CONFIG_INVALID', `power: low is only for light nodes, and this is a ${node.role} node`, {
    hint: `run ${kairos('config set power normal')}`,
  })
}

/** Overrides the keys that low power decides. The node does not listen, because its peers would keep dialling it. */
export function applyPower(config: Config): Config {
  if (config.power !== 'low') return config
  const { phase, network } = config
  return {
    ...config,
    phase: { ...phase, rate_s: LOW_POWER_TICK_MS / 1000 },
    network: {
      ...network,
      listen: [],
      announce: [],
      mdns: false,
      upnp: false,
      relay: { ...network.relay, enabled: false },
    },
  }
}
