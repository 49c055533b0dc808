"""Serves ClickHouse (the library chdb) and DuckDB on loopback, until standard input ends.

It prints its URL. POST / is the part of ClickHouse's HTTP interface that Bursar uses: the body is
the query, and param_NAME in the URL its parameters. POST /duckdb runs the body in DuckDB.
"""

import sys
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.parse import parse_qsl, urlsplit

import duckdb
from chdb import session

CLICKHOUSE = session.Session()
DUCKDB = duckdb.connect(
    config={"autoinstall_known_extensions": False, "autoload_known_extensions": False}
)


def run(target: str, query: str) -> str:
    url = urlsplit(target)
    if url.path == "/duckdb":
        rows = DUCKDB.execute(query).fetchall()
        return "".join("\t".join(map(str, row)) + "\n" for row in rows)
    given = parse_qsl(url.query, keep_blank_values=True)
    parameters = {k.removeprefix("param_"): v for k, v in given if k.startswith("param_")}
    return str(CLICKHOUSE.query(query, "TabSeparated", params=parameters).bytes().decode())


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        query = self.rfile.read(int(self.headers["Content-Length"])).decode()
        try:
            status, body = 200, run(self.path, query).encode()
        except (RuntimeError, duckdb.Error) as error:
            status, body = 500, str(error).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *args: object) -> None:
        pass


def main() -> None:
    server = HTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    print(f"http://127.0.0.1:{server.server_port}", flush=True)
    sys.stdin.read()


if __name__ == "__main__":
    main()
