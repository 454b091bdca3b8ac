import { isAbsolute, join, resolve } from 'node:path'
import type { Config } from './schema.ts'
import { requireHome, typedPath } from '../system/names.ts'
import { IS_MAC, IS_WINDOWS } from '../system/system.ts'

/** The absolute paths of a node's files. */
export interface Paths {
  /** The node's own directory, 0700. */
  root: string
  /** The YAML configuration. */
  config: string
  /** The node's ed25519 key, 0600. */
  key: string
  genesis: string
  certificate: string
  /** URL of the running node's API. */
  api: string
  /** Bearer token for that URL, 0600. */
  apiToken: string
  lock: string
  /** Directory of the database. */
  data: string
  /** Directory of content blocks. */
  blocks: string
  /** Directory of temporal signatures and glyphs. */
  memory: string
  log: string
}

/**
 * XDG places, or everything under one directory when `--path` or `KAIROS_PATH` names one.
 *
 * @param options.path - the flag; it overrides the variable
 */
export function resolvePaths(options: { path?: string | undefined; env?: NodeJS.ProcessEnv } = {}): Paths {
  const env = options.env ?? process.env
  const own = options.path ?? env['KAIROS_PATH']
  if (own !== undefined && own !== '') return layOut(typedPath(own), typedPath(own))
  return layOut(defaultDirectory('DATA', env), defaultDirectory('CONFIG', env))
}

/** Moves what the configuration places elsewhere: `storage.path`, `content.path`, `memory.storage.path`. */
export function applyConfiguredPaths(paths: Paths, config: Config): Paths {
  const { storage, content, memory } = config
  return {
    ...paths,
    data: storage.path === undefined ? paths.data : resolve(paths.root, storage.path, 'db'),
    blocks: resolve(paths.root, content.path ?? (storage.path === undefined ? 'blocks' : join(storage.path, 'blocks'))),
    memory: resolve(paths.root, memory.storage.path ?? 'memory'),
  }
}

/** The library `env-paths` has the same places, but a user without a home directory cannot even import it. */
export function defaultDirectory(kind: 'DATA' | 'CONFIG', env: NodeJS.ProcessEnv): string {
  const pick = (data: string, config: string): string => (kind === 'DATA' ? data : config)
  const base = env[`XDG_${kind}_HOME`] ?? ''
  // The XDG specification says to ignore a relative path.
  if (isAbsolute(base)) return join(base, 'kairos')
  if (IS_MAC) return join(requireHome(env), 'Library', pick('Application Support', 'Preferences'), 'kairos')
  if (!IS_WINDOWS) return join(requireHome(env), pick('.local/share', '.config'), 'kairos')
  const appData = env[pick('LOCALAPPDATA', 'APPDATA')] || join(requireHome(env), 'AppData', pick('Local', 'Roaming'))
  return join(appData, 'kairos', pick('Data', 'Config'))
}

function layOut(root: string, configDirectory: string): Paths {
  return {
    root,
    config: join(configDirectory, 'config.yaml'),
    key: join(root, 'node.key'),
    genesis: join(root, 'genesis'),
    certificate: join(root, 'certificate'),
    api: join(root, 'api'),
    apiToken: join(root, 'api.token'),
    lock: join(root, 'lock'),
    data: join(root, 'db'),
    blocks: join(root, 'blocks'),
    memory: join(root, 'memory'),
    log: join(root, 'kairos.log'),
  }
}
