"""Prints scikit-learn's digits, or the epsilon that dp-accounting finds for a noise multiplier and a number of rounds."""
import json
import sys

# This folder has a numpy.py, which would hide the library.
del sys.path[0]

if sys.argv[1] == "digits":
    from sklearn.datasets import load_digits

    pixels, labels = load_digits(return_X_y=True)
    print(json.dumps([[*row, int(label)] for row, label in zip(pixels.tolist(), labels)]))
else:
    import dp_accounting

    multiplier, rounds, delta = float(sys.argv[2]), int(sys.argv[3]), float(sys.argv[4])
    accountant = dp_accounting.pld.PLDAccountant()
    accountant.compose(dp_accounting.GaussianDpEvent(multiplier), rounds)
    print(accountant.get_epsilon(delta))
