export { MAX_PERIOD_MS, MAX_REPORT_BYTES, MIN_PERIOD_MS, roundedOmega } from './constants.ts'
export { MAX_OFFSET_PPB, phaseCodecs, type ComplexQ30, type PhaseReport } from './codec.ts'
export { isMeanOfHalves, isReport, openReport, readReport, reportIn, signReport, type ReportContext } from './report.ts'
