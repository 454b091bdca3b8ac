import {
  denied,
  failed,
  invalid,
  refused,
  unhealthy,
  unreachable,
  type ErrorTable,
} from '../../../base/host/error-kinds.ts'

export const ERRORS: ErrorTable = {
  E_NO_MODEL: refused('There is no model with this name.', 404),
  E_MODEL_NAME: refused('The name belongs to content that is not a model.'),
  E_MODEL_UNSAFE: invalid('A file of the model is a pickle, or its path leaves the model’s directory.'),
  E_MODEL_CORRUPT: invalid('A file of the model has a corrupt header, or the wrong size or hash.'),
  E_MODEL_GATED: denied('The hub refuses a gated or private model without a valid HF_TOKEN.'),
  E_MODEL_CONFIRM: refused('The model is gated or private and would be shared, so the pull needs a confirmation.'),
  E_HUB: unreachable('The model hub cannot be reached, or its answer is not valid.'),
  E_MODEL_INPUT: invalid('The model cannot do what the request asks.'),
  E_MODEL_CONTEXT: invalid('The input is longer than the model’s context.'),
  E_MODEL_BUSY: unhealthy('Too many requests are waiting for the model.', 429),
  E_MODEL_MEMORY: unhealthy('The model does not fit into models.memory_bytes.'),
  E_NO_ENGINE: unhealthy('No member of the cell has an engine that can run the model.'),
  E_ENGINE: failed('The inference engine failed or crashed.', 502),
}
