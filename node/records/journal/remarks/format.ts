// The note and the record of a memory lie beside the journal, which has only their salted hash (protocols/journal/spec.md).
import { hash } from 'node:crypto'
import { z } from 'zod'
import { encode } from '../../../../protocols/shared/dag-cbor.ts'
import { bytes } from '../../../../protocols/shared/fields.ts'

const TIME_DIGITS = 16

/** The peer id of the writer, and the time and the index of the memory's phase entry. A writer's keys sort by time. */
export const memoryKey = z.string().regex(/^\w{1,64}\/\d{16}-\d{1,16}$/)
export const startOf = (writer: string, time: number): string => `${writer}/${String(time).padStart(TIME_DIGITS, '0')}`
export const memoryKeyOf = (writer: string, time: number, index: number): string => `${startOf(writer, time)}-${index}`
export const writerIn = (key: string): string => key.slice(0, key.indexOf('/'))
export const timeIn = (key: string): number => Number(key.split(/[/-]/)[1])

export const SALT_BYTES = 16

export const saltedRemark = z.strictObject({
  salt: bytes(SALT_BYTES),
  note: z.string().max(300),
  record: z.string().max(2048).exactOptional(),
})
export type SaltedRemark = z.output<typeof saltedRemark>
export type KeptRemark = readonly [key: string, remark: SaltedRemark]

export const hashOf = (remark: SaltedRemark): string => hash('sha256', encode(remark))

/** Null stands for a memory that is forgotten, so that a recovery does not bring it back from an older block. */
export const sealedRemarks = z.array(z.tuple([memoryKey, saltedRemark.nullable()]))
export type SealedRemark = readonly [key: string, remark: SaltedRemark | null]
