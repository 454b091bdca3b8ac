// Turns the library's options for versions into the parameters of the routes.
import type { Client } from '../../../base/cli/client.ts'
import { contentMeant } from '../../../files/pins/index.ts'
import { toUnixMs } from './times.ts'
import type { KeepRule, VersionOptions } from './types.ts'

type At = VersionOptions['at']

export function atOf(at: At): string | undefined {
  if (at === undefined) return undefined
  return typeof at === 'number' || /^\d+$/.test(String(at)) ? String(at) : new Date(toUnixMs(at)).toISOString()
}

export const keepOf = (rule: KeepRule | undefined): string | undefined => rule?.toString()

export function versionMeant(client: Client, text: string, at?: At): Promise<string> {
  return contentMeant(client, text, atOf(at))
}
