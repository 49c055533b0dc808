"""Clients that are made from the environment."""

import asyncio

import httpx
import pytest

import bursar

ADMINS = (bursar.Admin, bursar.AsyncAdmin)
every_client = pytest.mark.parametrize("kind", [bursar.Client, bursar.AsyncClient, *ADMINS])


def variable_of(kind: type) -> str:
    return "BURSAR_ADMIN" if kind in ADMINS else "BURSAR_ENDPOINT"


def requests_of(kind: type, *arguments: object, status: int = 200, **options: object) -> set[tuple[str, str]]:
    """Makes a client and one call. Returns the origin and the token of each request."""
    seen = set()

    def respond(request: httpx.Request) -> httpx.Response:
        seen.add((f"{request.url.scheme}://{request.url.netloc.decode()}", request.headers["Authorization"]))
        return httpx.Response(status, json={"allowed": True})

    http = httpx.AsyncClient if kind in (bursar.AsyncClient, bursar.AsyncAdmin) else httpx.Client
    client = kind(*arguments, http=http(transport=httpx.MockTransport(respond)), **options)
    try:
        result = client.get_account("acme") if kind in ADMINS else client.check(entities=["ada"])
        if asyncio.iscoroutine(result):
            asyncio.run(result)
    except bursar.UnavailableError:
        assert status != 200
    return seen


@pytest.fixture(autouse=True)
def environment(without_a_real_cluster: None, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("BURSAR_ENDPOINT", "http://data.test")
    monkeypatch.setenv("BURSAR_ADMIN", "http://control.test")
    monkeypatch.setenv("BURSAR_TOKEN", " bt_secret\n")


@every_client
def test_each_client_reads_its_own_plane_and_an_argument_wins(kind: type) -> None:
    url = "http://control.test" if kind in ADMINS else "http://data.test"
    assert requests_of(kind) == {(url, "Bearer bt_secret")}
    assert requests_of(kind, token="bt_given") == {(url, "Bearer bt_given")}
    assert requests_of(kind, token_source=lambda: "bt_given") == {(url, "Bearer bt_given")}
    assert requests_of(kind, "http://given.test", "bt_given") == {("http://given.test", "Bearer bt_given")}


@every_client
def test_the_environments_token_goes_to_no_other_endpoint(kind: type) -> None:
    with pytest.raises(ValueError, match=r"^token"):
        kind("http://given.test")
    with pytest.raises(ValueError, match=r"^endpoints"):
        kind([], "bt_given")


@every_client
def test_a_variable_is_a_list_with_commas(kind: type, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv(variable_of(kind), " a.test:1 ,, https://b.test/,")
    assert {origin for origin, _ in requests_of(kind, status=502)} == {"http://a.test:1", "https://b.test"}


@every_client
@pytest.mark.parametrize("value", [None, "", " ", "a bt_secret", "http://user:bt_secret@host\tx"])
def test_a_bad_variable_is_named_and_not_shown(kind: type, value: str | None, monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("BURSAR_TOKEN", variable_of(kind)):
        monkeypatch.delenv(name)
        if value is not None:
            monkeypatch.setenv(name, value)
        with pytest.raises(ValueError, match=name) as caught:
            kind()
        assert "bt_secret" not in str(caught.value)
