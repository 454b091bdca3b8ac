import { once } from 'node:events'
import { createServer, type Socket } from 'node:net'

const words = (...values: number[]) => Buffer.from(Uint16Array.from(values, Math.round).buffer).swap16()
const longs = (...values: number[]) => Buffer.from(Uint32Array.from(values).buffer).swap32()
const floats = (...values: number[]) => Buffer.from(Float32Array.from(values).buffer).swap32()
const names = (...texts: string[]) => Buffer.from(texts.map((text) => text.padEnd(16)).join(''))

export const STREAM_ID = 7
/** The channel at index k has k + 1 times the magnitude. A name with I is a current. */
export const STATION = { name: 'North', id: 11, format: 0, nominalHz: 50, channels: ['IA', 'VA', 'VB'] }

export function makeFrame(type: number, body: Buffer, time = 0, clockCode = 0): Buffer {
  const stamp = longs(Math.floor(time), clockCode * 2 ** 24 + Math.round((time % 1) * 1e6))
  const bytes = Buffer.concat([words(0xaa02 | (type << 4), 16 + body.length, STREAM_ID), stamp, body])
  let crc = 0xffff
  for (const byte of bytes) {
    crc ^= byte << 8
    for (let bit = 0; bit < 8; bit++) crc = ((crc << 1) ^ (crc & 0x8000 ? 0x1021 : 0)) & 0xffff
  }
  return Buffer.concat([bytes, words(crc)])
}

/** Each station also has an analog value and a digital word. */
export function makeConfiguration(stations = [STATION], rate = 50): Buffer {
  const parts = stations.flatMap(({ name, id, format, nominalHz, channels }) => [
    names(name),
    words(id, format, channels.length, 1, 1),
    names(...channels, ...Array(17).fill('other')),
    longs(...channels.map((channel) => (channel.startsWith('I') ? 2 ** 24 : 0) + 2000), 1, 0xffff),
    words(nominalHz === 50 ? 1 : 0, 0),
  ])
  return makeFrame(3, Buffer.concat([longs(1e6), words(stations.length), ...parts, words(rate)]))
}

export function makeData(stations, time: number, { angle = 1, magnitude = 100, status = 0, clockCode = 0 } = {}) {
  const parts = stations.flatMap(({ format, channels }) => [
    words(status),
    ...channels.map((_, k) => {
      const length = ((k + 1) * magnitude) / (format & 2 ? 1 : 0.02)
      if (Number.isNaN(length)) return format & 2 ? floats(NaN, NaN) : words(format & 1 ? 0 : 0x8000, 0x8000)
      if (format & 1) return format & 2 ? floats(length, angle) : words(length, 1e4 * angle)
      return (format & 2 ? floats : words)(length * Math.cos(angle), length * Math.sin(angle))
    }),
    Buffer.alloc((format & 8 ? 8 : 4) + (format & 4 ? 4 : 2) + 2),
  ])
  return makeFrame(0, Buffer.concat(parts), time, clockCode)
}

/** A PMU on loopback that measures 49.3 Hz. Its first stream begins 40 s ago, so that no test waits for slots. */
export async function startPmu() {
  const sockets = new Set<Socket>()
  let frame = 50 * Math.floor(Date.now() / 1000 - 40)
  const server = createServer((socket) => {
    let timer: NodeJS.Timeout | undefined
    function send(): void {
      for (; 20 * frame < Date.now(); frame++) {
        const turns = (-0.7 * (frame % 500)) / 50
        socket.write(makeData(pmu.stations, frame / 50, { angle: 2 * Math.PI * (turns - Math.round(turns)) }))
      }
    }
    sockets.add(socket)
    socket.on('error', () => undefined).on('close', () => (clearInterval(timer), sockets.delete(socket)))
    socket.on('data', (commands: Buffer) => {
      for (let at = 0; at < commands.length; at += 18) {
        if (commands.readUInt16BE(at + 4) !== STREAM_ID) socket.end()
        else if (commands[at + 15] === 5) socket.write(makeConfiguration(pmu.stations))
        else if (commands[at + 15] === 2) timer ??= setInterval(send, 40)
      }
    })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const pmu = {
    url: `tcp://127.0.0.1:${server.address().port}`,
    stations: [STATION],
    sockets,
    hangUp: () => sockets.forEach((socket) => socket.destroy()),
    close: () => (server.close(), pmu.hangUp()),
  }
  return pmu
}
