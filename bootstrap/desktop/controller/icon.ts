/** Draws the page's icon, with a sign for the state. Each state differs in shape as well as in colour. */
import type { State } from './status.ts'

/** The coordinates are those of the page's icon, from 0 to 32. */
type Shape = (x: number, y: number) => boolean
const SAMPLES = 4

const line =
  (ax: number, ay: number, bx: number, by: number, width = 3.4): Shape =>
  (x, y) => {
    const [dx, dy] = [bx - ax, by - ay]
    const along = Math.min(1, Math.max(0, ((x - ax) * dx + (y - ay) * dy) / (dx * dx + dy * dy || 1)))
    return Math.hypot(x - ax - along * dx, y - ay - along * dy) <= width / 2
  }
const dot = (x: number, y: number): Shape => line(x, y, x, y, 4.6)
const ring: Shape = (x, y) => Math.abs(Math.hypot(x - 16, y - 16) - 9.5) <= 1
const tile: Shape = (x, y) => Math.hypot(Math.max(0, Math.abs(x - 16) - 9), Math.max(0, Math.abs(y - 16) - 9)) <= 7

const LOOKS: Record<State, { colour: number[]; sign: Shape[] }> = {
  'in sync': { colour: [0x0b, 0x5c, 0xad], sign: [ring, line(16, 16, 21, 9, 2.6)] },
  syncing: { colour: [0x0b, 0x5c, 0xad], sign: [dot(8, 16), dot(16, 16), dot(24, 16)] },
  paused: { colour: [0x59, 0x5e, 0x64], sign: [line(12, 10, 12, 22), line(20, 10, 20, 22)] },
  offline: { colour: [0x59, 0x5e, 0x64], sign: [ring, line(7, 25, 25, 7, 2.6)] },
  'needs attention': { colour: [0xb3, 0x26, 0x1e], sign: [line(16, 8, 16, 17, 4), dot(16, 24)] },
}

/** @returns the rows of pixels, each pixel as red, green, blue and alpha */
export function drawIcon(state: State, size: number): Uint8Array {
  const { colour, sign } = LOOKS[state]
  const isWhite: Shape = (x, y) => sign.some((shape) => shape(x, y))
  const pixels = new Uint8Array(size * size * 4)
  for (let at = 0; at < size * size; at++) {
    const covered = (shape: Shape): number => {
      let hits = 0
      for (let sample = 0; sample < SAMPLES ** 2; sample++) {
        const x = (at % size) + ((sample % SAMPLES) + 0.5) / SAMPLES
        const y = Math.floor(at / size) + (Math.floor(sample / SAMPLES) + 0.5) / SAMPLES
        if (shape((x * 32) / size, (y * 32) / size)) hits++
      }
      return hits / SAMPLES ** 2
    }
    const white = covered(isWhite)
    pixels.set([...colour.map((part) => part + (255 - part) * white), 255 * covered(tile)], at * 4)
  }
  return pixels
}
