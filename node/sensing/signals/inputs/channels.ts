// A field such as `ch` or `phase` may name a channel or hold a reading. Series that were split can be read together, but
// merged ones cannot be parted. So the first value keeps its series, and each other value becomes a tag.
import { hash } from 'node:crypto'
import { seriesKey } from '../../../../protocols/readings/series.ts'
import { mayNameChannel, partsSeries, type Ids } from './devices.ts'
import type { Learned } from '../learned.ts'

const MAX_STORED = 512

/** Returns the ids of one object of a message, with a tag for each such field that differs from its first value. */
export function withChannels(item: object, where: readonly string[], ids: Ids, learned: Learned): Ids {
  let tagged = ids
  for (const [field, value] of Object.entries(item)) {
    if (!mayNameChannel(field, value) || tagged.has(field)) continue
    const key = hash('sha256', JSON.stringify([where, field, seriesKey(ids)]), 'base64url').slice(0, 11)
    const { channels = {} } = learned.facts
    const first = channels[key]
    if (first === undefined && Object.keys(channels).length < MAX_STORED)
      learned.note({ channels: { ...channels, [key]: String(value) } })
    else if (first !== String(value) && (partsSeries(field, value) || partsSeries(field, first)))
      tagged = new Map(tagged).set(field, String(value))
  }
  return tagged
}
