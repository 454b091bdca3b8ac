import { resolve } from 'node:path'
import type { Paths } from '../../base/config/paths.ts'

/** The directories of a node's stores. @param paths - with those of the configuration applied */
export function placesOf({ data, memory }: Paths) {
  const beside = (name: string): string => resolve(data, '..', name)
  return { db: data, cell: beside('cell'), chain: beside('mesh/chain'), wal: beside('mesh/wal'), journal: memory }
}
