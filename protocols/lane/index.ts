export { CONTROL, controlCodec, type Control, type Offer } from './codec.ts'
export { MAX_RECORD_BYTES, recordHead, RecordReader } from './records.ts'
