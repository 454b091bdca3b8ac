import type { Place } from './layout.ts'

/** All hands turn at this common pace, so a node is in phase with others if its hand points the same way. */
const TURN_MS = 12_000
/** The fraction of the way to its new phase that a hand moves in one frame. */
const EASE = 0.08
/** In radii of a node. */
const WIDTH = 0.16

const stillness = matchMedia('(prefers-reduced-motion: reduce)')

/** The signal of one node, drawn from the node's centre with the length |T|. */
export interface Hand extends Place {
  peerId: string
  /** rad, clockwise from the top */
  angle: number
  length: number
  colour: string
}

/** Draws the turning hands over a static picture, because repainting the picture for each frame would be too slow. */
export class Hands {
  /** The current angles, without the common rotation. */
  readonly #angles = new Map<string, number>()

  /** @param box - what the picture shows, in the units of the hands; it stands in the middle of the canvas */
  draw(canvas: HTMLCanvasElement, hands: readonly Hand[], box: Place & { width: number; height: number }): void {
    const ctx = canvas.getContext('2d')!
    const [width, height] = [canvas.clientWidth, canvas.clientHeight].map((size) => size * devicePixelRatio)
    // Setting the size of a canvas clears it.
    Object.assign(canvas, { width, height })
    const scale = Math.min(canvas.width / box.width, canvas.height / box.height)
    ctx.translate(canvas.width / 2, canvas.height / 2)
    ctx.scale(scale, scale)
    ctx.translate(-box.x - box.width / 2, -box.y - box.height / 2)
    ctx.lineWidth = WIDTH
    ctx.lineCap = 'round'
    const turned = stillness.matches ? 0 : (performance.now() / TURN_MS) * 2 * Math.PI
    for (const hand of hands) {
      const angle = this.#eased(hand) + turned
      ctx.strokeStyle = hand.colour
      ctx.beginPath()
      ctx.moveTo(hand.x, hand.y)
      ctx.lineTo(hand.x + Math.sin(angle) * hand.length, hand.y - Math.cos(angle) * hand.length)
      ctx.stroke()
    }
  }

  #eased({ peerId, angle }: Hand): number {
    const from = this.#angles.get(peerId) ?? angle
    const rest = ((((angle - from) % (2 * Math.PI)) + 3 * Math.PI) % (2 * Math.PI)) - Math.PI
    const at = from + rest * (stillness.matches ? 1 : EASE)
    this.#angles.set(peerId, at)
    return at
  }
}
