/** The German texts of the list of learning plans. */
export const deLearn = {
  'Learning plans': 'Lernpläne',
  'Several operators train one model together. Their rows never leave their nodes.':
    'Mehrere Betreiber trainieren gemeinsam ein Modell. Ihre Datensätze verlassen ihre Knoten nie.',
  'differential privacy with ε = {0}, δ = {1}': 'Differential Privacy mit ε = {0}, δ = {1}',
  offered: 'angeboten',
  'waiting for others to join': 'wartet auf den Beitritt der anderen',
  training: 'wird trainiert',
  trained: 'fertig trainiert',
  'ended early': 'vorzeitig beendet',
  'Round {0} of {1}': 'Runde {0} von {1}',
  'no differential privacy': 'ohne Differential Privacy',
  'Waiting for {0}': 'Wartet auf {0}',
}
