// What other features may import from this one.
export { diskAction, fillingOf, fillingText } from './filling.ts'
export { forecastSeries } from './mix.ts'
export { readRecording, recordingFlags, type RecordingFlags } from './recording.ts'
export { numberText } from './text.ts'
