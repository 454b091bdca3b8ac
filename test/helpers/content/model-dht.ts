import { createHash } from 'node:crypto'

export const placeKey = (key) => createHash('sha256').update(key).digest().readUInt32BE()

/** The servers of a DHT that exists only as a list. */
export const makeServers = (count, seed = 0) =>
  Array.from({ length: count }, (_, at) => ({ name: `${at}`, place: placeKey(`${seed} ${at}`), hasAnswered: true }))

/** Finds the 20 closest servers by looking at all of them. */
export function searchClosest(servers, key) {
  const place = placeKey(key)
  const distance = (server) => (server.place ^ place) >>> 0
  const closest = []
  for (const server of servers) {
    if (closest.length === 20 && distance(server) >= distance(closest[19])) continue
    closest.splice(closest.findLastIndex((one) => distance(one) <= distance(server)) + 1, 0, server)
    closest.splice(20)
  }
  return closest
}
