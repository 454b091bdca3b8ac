/** The signal of the configuration's section `signal`. */
export const DEFAULT_SIGNAL = 'default'
