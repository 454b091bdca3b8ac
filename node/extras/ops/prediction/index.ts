// What other features may import from this one.
export { diskAction, fillingOf, fillingText } from './filling.ts'
export { forecastSeries, longestHorizon, seasonsOf, type SeriesForecast } from './mix.ts'
export { readRecording, recordingFlags, type RecordingFlags } from './recording.ts'
export { numberText, MONTH_MS, spanText } from './text.ts'
