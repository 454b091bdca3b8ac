export { askModels, MODELS_PROTOCOL, modelsCodecs, serveModels } from './exchange.ts'
