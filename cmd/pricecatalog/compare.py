"""Compares the built-in prices with the package genai-prices, today and after each change that either list announces.

    python3 cmd/pricecatalog/compare.py fsm/price/catalog/catalog.txt

It prints the first day of each difference. Either list may be wrong, so look each up at the vendor.
"""

import sys
from collections.abc import Iterator
from datetime import UTC, date, datetime, time
from decimal import Decimal
from pathlib import Path
from typing import Any

from genai_prices.data import providers

# The catalog's prefix for each vendor that sells its own models under their plain names.
PREFIXES = {
    "anthropic": "",
    "openai": "",
    "google": "gemini/",
    "groq": "groq/",
    "meta": "meta/",
    "mistral": "mistral/",
    "x-ai": "xai/",
}
FIELDS = {"in": "input_mtok", "read": "cache_read_mtok", "write": "cache_write_mtok", "out": "output_mtok"}
TIERS = ("batch", "flex", "priority", "ultrafast")
CHANGE = "from:"


def read_catalog(path: Path) -> dict[str, list[str]]:
    """Returns the words of each model."""
    models: dict[str, list[str]] = {}
    words: list[str] = []
    for line in path.read_text().splitlines():
        if line.startswith("@"):
            words = line.split()[1:]
        elif line.startswith("\t"):
            models[line[1:]] = words
    return models


def day_of(change: str) -> date:
    return date.fromisoformat(change.removeprefix(CHANGE).partition("T")[0])


def prices_on(words: list[str], day: date) -> dict[str, str]:
    """Returns the catalog's prices at the end of a day. A removed price is empty."""
    due = [word for word in words if not word.startswith(CHANGE) or day_of(word) <= day]
    pairs = (item.partition("=") for word in due if not word.startswith("off-peak:") for item in word.split(";"))
    return {name.removeprefix("-"): value for name, _, value in pairs}


def differences(model: Any, words: list[str], today: date) -> Iterator[str]:
    variants = model.price_variants or []
    dated = [*variants, *(model.prices if isinstance(model.prices, list) else [])]
    days = {getattr(price.constraint, "start_date", today) for price in dated}
    days |= {day_of(word) for word in words if word.startswith(CHANGE)}
    tiers = [tier for tier in TIERS if any(variant.when == {"service_tier": tier} for variant in variants)]
    seen: set[str] = set()
    for day in sorted({today} | {day for day in days if day > today}):
        ours = prices_on(words, day)
        for tier in ["", *tiers]:
            theirs = model.get_prices(datetime.combine(day, time.max, UTC), {"service_tier": tier})
            for short, field in FIELDS.items():
                name = f"{short}:{tier}" if tier else short
                price = getattr(theirs, field, None)
                price = getattr(price, "base", price)  # below any threshold of input
                if price is None or not ours.get(name) or Decimal(ours[name]) == price:
                    continue
                difference = f"{name} is {ours[name]} here, and {price} there"
                if difference not in seen:
                    seen.add(difference)
                    yield f"{day}: {difference}"


def main(path: Path) -> None:
    catalog = read_catalog(path)
    today = datetime.now(UTC).date()
    compared = 0
    for provider in providers:
        if provider.id not in PREFIXES:
            continue
        for model in provider.models:
            name = PREFIXES[provider.id] + model.id
            if name in catalog:
                compared += 1
                for difference in differences(model, catalog[name], today):
                    print(name, difference)
    print(compared, "models were compared")


if __name__ == "__main__":
    main(Path(sys.argv[1]))
