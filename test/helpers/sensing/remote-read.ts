import { BinaryWriter } from '@bufbuild/protobuf/wire'
import { snappyCompress } from 'hyparquet-writer/src/snappy.js'
import type { Stage } from '../processes.ts'
import { callApi } from './kept-readings.ts'

type Labels = Record<string, string>

export function encodeRead(labels: Labels, fromMs: number, toMs: number): Uint8Array {
  const query = new BinaryWriter().uint32(0x0a).fork().uint32(0x08).int64(fromMs).uint32(0x10).int64(toMs)
  for (const [name, value] of Object.entries(labels))
    query.uint32(0x1a).fork().uint32(0x12).string(name).uint32(0x1a).string(value).join()
  return snappyCompress(query.join().finish())
}

/** Asks a node for the last day, as Prometheus does. The answer is not compressed, so its labels can be searched. */
export async function readRemotely(stage: Stage, node: string, labels: Labels): Promise<Buffer> {
  const answer = await callApi(stage, node, '/api/v1/prometheus/read', {
    method: 'POST',
    headers: { 'content-type': 'application/x-protobuf' },
    body: encodeRead(labels, Date.now() - 86_400_000, Date.now()),
  })
  if (!answer.ok) throw new Error(await answer.text())
  return Buffer.from(await answer.arrayBuffer())
}
