import { InvalidArgumentError, Option } from 'commander'
import { localListen, MESH_PORT, SERVER_LISTEN } from './listen-addresses.ts'

/** Settings for a purpose, as in kubo. */
const PROFILES = {
  local: { 'network.listen': localListen(MESH_PORT) },
  server: { 'network.listen': SERVER_LISTEN },
  test: { 'network.listen': '/ip4/127.0.0.1/tcp/0', 'api.port': '0' },
  small: {
    footprint: 'small',
    'network.max_connections': '100',
    'jobs.max_memory_mib': '128',
    'search.max_passages': '20000',
    'search.max_document_bytes': '4194304',
  },
} satisfies Record<string, Record<string, string>>

export type Profile = keyof typeof PROFILES

export const PROFILE_NAMES = Object.keys(PROFILES).join(', ')

export interface ProfileFlags {
  profile?: readonly Profile[]
  listen?: string[]
}

export function profileOption(): Option {
  const purposes =
    'local: loopback; server: all addresses; test: free ports; small: 512 MB of memory, and combines with the others, as in server,small'
  return new Option('--profile <profile>', purposes).argParser((text) => {
    const names = text.split(',')
    if (areProfiles(names)) return names
    throw new InvalidArgumentError(`Allowed choices are ${PROFILE_NAMES}.`)
  })
}

export function areProfiles(names: readonly string[]): names is Profile[] {
  return names.every((name) => Object.hasOwn(PROFILES, name))
}

/** Whether the flags say where the node listens. */
export function choosesAddresses({ profile = [], listen }: ProfileFlags): boolean {
  return listen !== undefined || profile.some((name) => name !== 'small')
}

/** @returns the values of the profile, by dotted key; an address that was given overrides the profile's */
export function profileSettings({ profile = [], listen }: ProfileFlags): Record<string, string> {
  const settings: Record<string, string> = Object.assign({}, ...profile.map((name) => PROFILES[name]))
  return { ...settings, ...(listen === undefined ? {} : { 'network.listen': listen.join(',') }) }
}
