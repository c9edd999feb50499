"""Shows a price in two currencies, or in one if the exchange rate is not available."""
import os

import requests
from flask import Flask

app = Flask(__name__)
# In seconds. By default, Requests waits forever.
TIMEOUT = float(os.environ["TIMEOUT"]) if os.environ["TIMEOUT"] else None


@app.get("/health")
def health():
    return "ok"


@app.get("/price")
def price():
    try:
        rate = float(requests.get(os.environ["RATES_URL"], timeout=TIMEOUT).text)
    except requests.RequestException as error:
        app.logger.warning("no exchange rate: %s", error)
        return "4.20 EUR"
    return f"4.20 EUR, or {4.2 * rate:.2f} USD"
