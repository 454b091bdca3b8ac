export { oscillatorsCodec, type OscillatorNews, type OscillatorsMessage } from './codec.ts'
