import { parse } from 'yaml'
import { unknownKey, type KeyInfo, type Keys } from './keys.ts'

/** Variables that are not configuration keys: the command line reads them. */
const PREFIX = 'KAIROS_'

/**
 * Parses a value from a command line or a variable. Text stays as it is. A list may be `a,b`, `[a, b]` or the output of
 * `config get`. Anything else is read as YAML. A value that does not fit the key is left for the schema to refuse.
 */
export function fromText(info: KeyInfo, text: string): unknown {
  if (info.type === 'text') return text
  if (info.type === 'list' && !/^\s*(\[|- )/.test(text)) {
    return text.split(',').flatMap((entry) => (entry.trim() === '' ? [] : [entry.trim()]))
  }
  try {
    return parse(text)
  } catch {
    return text
  }
}

/**
 * Kubernetes gives every container such variables for each service, and one may be called `kairos` or `kairos-api`:
 * `KAIROS_API_PORT=tcp://10.0.0.7:3333`, `KAIROS_API_SERVICE_HOST`.
 */
function isOfKubernetes(name: string, text: string): boolean {
  if (/_SERVICE_(HOST|PORT(_\w+)?)$/.test(name) || /_PORT_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?$/.test(name))
    return true
  return name.endsWith('_PORT') && /^(tcp|udp|sctp):\/\//.test(text)
}

/** @returns `KAIROS_API_PORT` for `api.port` */
export function variableOf(key: string): string {
  return PREFIX + key.replaceAll('.', '_').toUpperCase()
}

/**
 * The keys that variables set. The names are looked up whole, since sections and keys have underscores of their own
 * (`KAIROS_SYNC_MESH_ENABLED` is sync.mesh_enabled).
 *
 * @throws {CodedError} E_CONFIG_UNKNOWN_KEY for a variable that begins like a section but names none of its keys
 */
export function fromVariables(keys: Keys, env: NodeJS.ProcessEnv): Map<string, unknown> {
  const names = Object.keys(env)
  const isNamed = (section: string): boolean => names.some((name) => name.startsWith(variableOf(section)))
  const variables = new Map(
    keys
      .values(isNamed)
      .filter(({ key }) => !key.includes('[]'))
      .map((info) => [variableOf(info.key), info]),
  )
  const sectionPrefixes = [...variables].filter(([, { type }]) => type === 'section').map(([name]) => `${name}_`)
  const found = new Map<string, unknown>()
  for (const [name, text] of Object.entries(env)) {
    if (text === undefined || !name.startsWith(PREFIX) || isOfKubernetes(name, text)) continue
    const info = variables.get(name)
    if (info !== undefined && info.type !== 'section') found.set(info.key, fromText(info, text))
    else if (info === undefined && sectionPrefixes.some((prefix) => name.startsWith(prefix)))
      throw unknownVariable(keys, name)
  }
  return found
}

function unknownVariable(keys: Keys, name: string) {
  const [section = '', ...rest] = name.slice(PREFIX.length).toLowerCase().split('_')
  return unknownKey(keys, `${section}.${rest.join('_')}`, `${name}: `)
}
