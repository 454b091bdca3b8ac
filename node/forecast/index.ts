// What other features may import from this one.
export { forecastSeries, longestHorizon, type SeriesForecast } from './mix.ts'
