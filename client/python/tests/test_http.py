"""The parser of responses, on generated input."""

import http.client
import io
import random
from types import SimpleNamespace

import pytest

from bursar._http import MAX_HEAD_BYTES, Parser, direct_address


def generate(chance):
    """Returns a response, its status and body, and whether its connection stays open."""
    status = chance.choice([200, 202, 204, 401, 503])
    body = b"" if status == 204 else bytes(chance.choices(b"0a{}\r\n\xff", k=chance.choice([0, 1, 17, 300])))
    framing = chance.choice(["length", "chunked", "close"])
    version, connection = chance.choice([("1.1", None), ("1.1", "keep-alive"), ("1.1", "Close"), ("1.0", None)])
    headers = [("Server", "a: b"), ("Via", "1"), ("Via", "2"), ("Empty", "")]
    headers += [("Connection", connection)] if connection else []
    sent = body
    if framing == "length":
        headers.append(("Content-Length", len(body)))
    elif framing == "chunked" and status != 204:
        headers.append(("Transfer-Encoding", "chunked"))
        size, extension = chance.randint(1, 40), chance.choice([b"", b";a=b"])
        chunks = [body[i : i + size] for i in range(0, len(body), size)]
        sent = b"".join(b"%X%s\r\n%s\r\n" % (len(chunk), extension, chunk) for chunk in chunks)
        sent += b"0\r\n" + chance.choice([b"", b"Trailer: 1\r\n"]) + b"\r\n"
    chance.shuffle(headers)
    head = "HTTP/1.1 100 Continue\r\n\r\n" * chance.randrange(3)
    head += f"HTTP/{version} {status}{chance.choice(['', ' ', ' Some Reason'])}\r\n"
    for name, value in headers:
        head += f"{chance.choice([name, name.lower(), name.upper()])}:{chance.choice(['', ' '])}{value}\r\n"
    stays_open = version == "1.1" and connection != "Close" and (framing != "close" or status == 204)
    return head.encode() + b"\r\n" + sent, status, body, stays_open


def parse(data, chance):
    parser, at = Parser(), 0
    while True:
        piece = data[at : at + chance.choice([1, 2, 7, 1000])]
        at += len(piece)
        if response := parser.feed(piece):
            return response
        assert piece


def test_a_response_is_read_as_the_standard_library_reads_it_wherever_it_is_split():
    chance = random.Random(1)
    for _ in range(3000):
        data, status, body, stays_open = generate(chance)
        response = parse(data, chance)
        assert (response.status_code, response.content, response.reusable) == (status, body, stays_open), data
        usual = http.client.HTTPResponse(SimpleNamespace(makefile=lambda _, data=data: io.BytesIO(data)))
        usual.begin()
        assert (usual.status, usual.read()) == (status, body)


def test_a_response_that_is_cut_off_is_an_error_and_a_surplus_ends_the_connection():
    chance = random.Random(2)
    for _ in range(3000):
        data, _, _, stays_open = generate(chance)
        if stays_open:
            assert not Parser().feed(data + b"H").reusable
            with pytest.raises(ValueError):
                parse(data[: chance.randrange(len(data))], chance)


def test_damage_raises_only_value_errors():
    chance, refused = random.Random(3), 0
    for _ in range(10_000):
        data = bytearray(generate(chance)[0])
        for _ in range(chance.randint(1, 4)):
            at = chance.randrange(len(data))
            data[at : at + chance.randrange(3)] = chance.choice([b"", b"\r\n", b"-", b"9" * 30, chance.randbytes(1)])
        try:
            assert parse(bytes(data), chance).status_code >= 200
        except ValueError:
            refused += 1
    assert 1000 < refused < 9000


@pytest.mark.parametrize(
    "rest",
    [
        b"Content-Length: -1\r\n\r\n",
        b"Content-Length: 1_0\r\n\r\n",
        b"Content-Length: 1\r\nContent-Length: 2\r\n\r\n",
        b"Transfer-Encoding: gzip\r\n\r\n",
        b"Transfer-Encoding: chunked\r\n\r\n-1\r\n",
        b"Transfer-Encoding: chunked\r\n\r\n1\r\nabc",
        pytest.param(b"Long: " + b"x" * MAX_HEAD_BYTES, id="long"),
    ],
)
def test_doubtful_framing_is_refused_at_once(rest):
    with pytest.raises(ValueError):
        Parser().feed(b"HTTP/1.1 200 OK\r\n" + rest)


def test_early_hints_are_passed_over():
    response = Parser().feed(b"HTTP/1.1 103 Early Hints\r\nLink: x\r\n\r\nHTTP/1.1 204 No Content\r\n\r\n")
    assert (response.status_code, response.headers) == (204, {})


@pytest.mark.parametrize(
    ("endpoint", "address"),
    [
        ("http://a", ("a", 80, False, "a", "")),
        ("https://A.example/bursar", ("a.example", 443, True, "a.example", "/bursar")),
        ("http://[::1]:7070", ("::1", 7070, False, "[::1]:7070", "")),
        ("http://bücher.example/ü", ("xn--bcher-kva.example", 80, False, "xn--bcher-kva.example", "/%C3%BC")),
    ],
)
def test_an_endpoints_address(endpoint, address):
    assert direct_address(endpoint) == address
