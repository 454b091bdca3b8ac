import { MemoryDatastore } from 'datastore-core'
import { resolvePaths } from '../../../node/base/config/paths.ts'
import { loadNodeKey } from '../../../node/base/storage/key-file.ts'
import { createLog } from '../../../node/base/telemetry/log.ts'
import { loadConfig } from '../../../node/app/start/configuration.ts'
import { requireMembership } from '../../../node/mesh/membership/files.ts'
import { createMembership } from '../../../node/mesh/membership/membership.ts'
import { createNetwork } from '../../../node/mesh/network/network.ts'
import { networkConfig } from '../../../node/mesh/network/settings.ts'
import { MemorySublevel } from '../storage/memory-sublevel.ts'
import type { Network } from '../../../node/mesh/network/types.ts'

/** The network of a member that does not check its own limit, so that only its peers can refuse. */
export async function withoutOwnCheck(path: string): Promise<{ network: Network; meshId: string }> {
  const paths = resolvePaths({ path, env: {} })
  const { config } = await loadConfig({ path: paths.config, env: {} })
  const [privateKey, store] = [await loadNodeKey(paths.key), new MemorySublevel()]
  const membership = createMembership({ privateKey, ...(await requireMembership(paths)), name: config.name, store })
  delete membership.self.allow
  const logger = createLog({ level: 'silent', format: 'text' })
  const parts = { privateKey, membership, store, logger, datastore: new MemoryDatastore(), topics: [] }
  const network = await createNetwork({
    ...parts,
    role: membership.self.role,
    config: networkConfig(config),
    userAgent: 'test',
    version: '0.0.0',
  })
  await network.start()
  return { network, meshId: membership.meshId }
}
