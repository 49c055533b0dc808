"""The control plane's clients. cmd/bursar/e2e/clients runs them against a real cluster, too."""

import asyncio
from datetime import UTC, datetime

import httpx
import pytest

import bursar

ENDPOINTS = ["http://127.0.0.1:1", "http://127.0.0.1:2"]


def admin_for(*responses, kind=bursar.Admin, http=httpx.Client, **options):
    """Returns a client that gets these responses or errors in turn, and the list of its requests."""
    seen = []

    def respond(request):
        seen.append(request)
        if isinstance(response := responses[len(seen) - 1], Exception):
            raise response
        return response

    return kind(ENDPOINTS, "bt_secret", http=http(transport=httpx.MockTransport(respond)), **options), seen


def problem(status, code, **fields):
    return httpx.Response(status, json={"code": code, **fields}, headers={"Content-Type": "application/problem+json"})


def pages():
    return [
        httpx.Response(200, json={"items": items, "next": at}) for items, at in [([1], "a"), ([], "b"), ([2], None)]
    ]


def test_pages_are_fetched_as_they_are_needed_with_the_same_filter():
    admin, seen = admin_for(*pages())
    keys = admin.iter_keys("acme", entity="e")
    assert (next(keys), len(seen)) == (1, 1)
    assert list(keys) == [2]
    assert [request.url.params.get("after") for request in seen] == [None, "a", "b"]
    assert all(request.url.query.startswith(b"entity=e&limit=1000") for request in seen)


def test_a_put_that_only_creates_says_so_and_is_not_repeated():
    admin, seen = admin_for(httpx.Response(200, json={}), httpx.ReadTimeout("lost"))
    admin.put_policy("acme", "p", {})
    with pytest.raises(bursar.UnavailableError) as raised:
        admin.put_policy("acme", "p", {}, create_only=True)
    assert raised.value.outcome_unknown
    assert [request.headers.get("If-None-Match") for request in seen] == [None, "*"]


def test_async_pages():
    async def main():
        admin, _ = admin_for(*pages(), kind=bursar.AsyncAdmin, http=httpx.AsyncClient)
        return [key async for key in admin.iter_keys("acme")]

    assert asyncio.run(main()) == [1, 2]


def test_ids_and_parameters_are_encoded():
    admin, seen = admin_for(httpx.Response(200, json={}))
    admin.list_ledger("a/b?c", from_=datetime(2026, 1, 1, tzinfo=UTC), unpriced=True)
    assert seen[0].url.raw_path == b"/v1/accounts/a%2Fb%3Fc/ledger?from=2026-01-01T00%3A00%3A00%2B00%3A00&unpriced=true"
    with pytest.raises(ValueError, match=r"^from needs a time zone"):
        admin.list_ledger("acme", from_=datetime(2026, 1, 1))


@pytest.mark.parametrize("key", ["", ".", "..", None])
def test_an_id_cannot_lead_to_another_route(key):
    with pytest.raises(ValueError, match=r"^id must be an id"):
        admin_for()[0].revoke_key("acme", key)


@pytest.mark.parametrize(("code", "error"), [("not_found", bursar.NotFoundError), ("newer", bursar.ProblemError)])
def test_an_error_has_the_class_of_its_code(code, error):
    with pytest.raises(error) as caught:
        admin_for(problem(404, code))[0].get_account("acme")
    assert (type(caught.value), caught.value.code) == (error, code)


@pytest.mark.parametrize("failure", [httpx.ReadError("reset"), problem(503, "unavailable")])
def test_a_write_that_may_have_happened_is_not_repeated(failure):
    admin, seen = admin_for(httpx.ConnectError("refused"), failure)
    with pytest.raises(bursar.UnavailableError) as caught:
        admin.create_key("acme", {"entity": "e"})
    assert (caught.value.outcome_unknown, len(seen)) == (True, 2)


def test_a_delete_whose_response_is_lost_succeeds():
    admin, _ = admin_for(httpx.ReadError("reset"), problem(404, "not_found"), problem(404, "not_found"))
    admin.delete_policy("acme", "p")
    with pytest.raises(bursar.NotFoundError):
        admin.delete_policy("acme", "p")


def test_a_download_that_is_cut_off_raises():
    def body():
        yield b"seq\n"
        raise httpx.ReadError("reset")

    admin, seen = admin_for(httpx.Response(200, content=body()))
    with pytest.raises(bursar.UnavailableError, match="incomplete"):
        list(admin.download_ledger("acme", accept="text/csv"))
    assert seen[0].headers["Accept"] == "text/csv"
