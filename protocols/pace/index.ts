export { MAX_WAKE_EPOCHS, paceCodec, type PaceMessage } from './codec.ts'
export { paceTopic } from './topic.ts'
