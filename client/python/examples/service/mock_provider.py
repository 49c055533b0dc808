"""A stand-in for OpenAI's Chat Completions, for the tests."""

import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any


class Provider(ThreadingHTTPServer):
    """Streams "Hello world", for 8 tokens of input and 400 of output. "refuse", "hang" and "break" fail."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), ProviderHandler)
        self.prompts: list[str] = []
        self.may_finish = threading.Event()  # a stream waits for this after its first word
        self.may_finish.set()


class ProviderHandler(BaseHTTPRequestHandler):
    server: Provider

    def do_POST(self) -> None:
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        prompt = request["messages"][0]["content"]
        self.server.prompts.append(prompt)
        if prompt == "refuse":
            self.send_error(500)
            return
        if prompt == "hang":
            self.rfile.read()  # until the caller gives up
            return
        self.send_response(200)
        self.send_header("Content-Type", "text/event-stream")
        self.end_headers()
        self.send_event(choices=[{"delta": {"content": "Hello"}}])
        self.server.may_finish.wait()
        if prompt == "break":
            self.send_event(error={"message": "The server had an error."})
            return
        self.send_event(choices=[{"delta": {"content": " world"}}])
        if request["stream_options"]["include_usage"]:
            self.send_event(choices=[], usage={"prompt_tokens": 8, "completion_tokens": 400, "total_tokens": 408})
        self.wfile.write(b"data: [DONE]\n\n")

    def send_event(self, **fields: Any) -> None:
        self.wfile.write(f"data: {json.dumps(fields)}\n\n".encode())
