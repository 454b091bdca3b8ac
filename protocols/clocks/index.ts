export { CLOCKS_HEAD, clockReportCodec, formatHead, parseHead, ROSTER_BYTES, type ClockReport } from './codec.ts'
export { clocksTopic } from './topic.ts'
