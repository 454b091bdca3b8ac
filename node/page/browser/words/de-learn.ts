/** The German texts of the list of learning plans. */
export const deLearn = {
  'Learning plans': 'Lernpläne',
  offered: 'angeboten',
  'waiting for others to join': 'wartet auf den Beitritt der anderen',
  training: 'wird trainiert',
  trained: 'fertig trainiert',
  'ended early': 'vorzeitig beendet',
  'Round {0} of {1}': 'Runde {0} von {1}',
  'no differential privacy': 'ohne Differential Privacy',
  'Waiting for {0}': 'Wartet auf {0}',
}
