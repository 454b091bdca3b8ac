/** The home cell cannot read pictures, so the phone makes their thumbnails itself, and keeps them to save mobile data. */
import { Records } from '../records.ts'

const SIDE = 144
/** Each hash has one of this many places, which bounds the storage. */
const PLACES = 16_381

const kept = new Records<{ hash: string; bytes: ArrayBuffer | null }>('thumbnail')

/** @returns a JPEG, or null if this browser cannot read the picture */
export async function thumbnailOf(hash: string, fetch: () => Promise<Blob>): Promise<ArrayBuffer | null> {
  const place = String(new TextEncoder().encode(hash).reduce((sum, byte) => (sum * 131 + byte) % PLACES, 0))
  const found = await kept.get(place)
  if (found?.hash === hash) return found.bytes
  const bytes = await shrink(await fetch()).catch(() => null)
  await kept.set(place, { hash, bytes }).catch(() => undefined)
  return bytes
}

async function shrink(content: Blob): Promise<ArrayBuffer> {
  const [picture, canvas] = [await createImageBitmap(content), new OffscreenCanvas(SIDE, SIDE)]
  const { width, height } = picture
  const side = Math.min(width, height)
  const pen = Object.assign(canvas.getContext('2d')!, { fillStyle: 'white', imageSmoothingQuality: 'high' })
  pen.fillRect(0, 0, SIDE, SIDE)
  pen.drawImage(picture, (width - side) / 2, (height - side) / 2, side, side, 0, 0, SIDE, SIDE)
  picture.close()
  return (await canvas.convertToBlob({ type: 'image/jpeg', quality: 0.7 })).arrayBuffer()
}
