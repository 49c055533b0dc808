"""Submits batches at one gateway and reads them at another. Arguments: both gateways, and the URL that ends batches."""

import json
import sys
import urllib.request

import anthropic
import openai
from anthropic.types.messages.batch_create_params import Request

first, second, end = sys.argv[1:]
IDS = ["a", "fail", "b"]


def run_openai() -> None:
    submits, reads = (openai.OpenAI(base_url=url + "/v1", max_retries=0) for url in (first, second))
    body = {"model": "small", "max_tokens": 100, "messages": [{"role": "user", "content": "Hello"}]}
    lines = [json.dumps({"custom_id": i, "method": "POST", "url": "/v1/chat/completions", "body": body}) for i in IDS]

    def submit(lines: list[str]) -> str:
        file = submits.files.create(file=("in.jsonl", "\n".join(lines).encode()), purpose="batch")
        return submits.batches.create(
            input_file_id=file.id, endpoint="/v1/chat/completions", completion_window="24h", metadata={"job": "7"}
        ).id

    try:
        submit([*lines, "{"])
        raise AssertionError("a malformed line was taken")
    except openai.BadRequestError as e:
        assert "line 4" in e.message, e.message
    whole, cancelled = submit(lines), submit(lines)
    assert reads.batches.cancel(cancelled).status == "cancelled"
    urllib.request.urlopen(end).close()
    assert [b.id for b in reads.batches.list(limit=1)] == [cancelled, whole]
    batch = reads.batches.retrieve(whole)
    assert batch.output_file_id and batch.error_file_id and batch.metadata and batch.metadata["job"] == "7", batch
    assert len(reads.files.content(batch.output_file_id).text.splitlines()) == 2
    assert json.loads(reads.files.content(batch.error_file_id).text)["custom_id"] == "fail"
    assert reads.files.delete(batch.output_file_id).deleted


def run_anthropic() -> None:
    submits, reads = (anthropic.Anthropic(base_url=url, max_retries=0) for url in (first, second))
    params = {"model": "small", "max_tokens": 100, "messages": [{"role": "user", "content": "Hello"}]}
    requests = [Request(custom_id=i, params=params) for i in IDS]
    whole, cancelled = (submits.messages.batches.create(requests=requests).id for _ in range(2))
    assert reads.beta.messages.batches.cancel(cancelled).processing_status == "ended"
    urllib.request.urlopen(end).close()
    assert [b.id for b in reads.messages.batches.list(limit=1)] == [cancelled, whole]
    assert reads.messages.batches.retrieve(whole).results_url == f"{second}/v1/messages/batches/{whole}/results"
    results = {r.custom_id: r.result.type for r in reads.messages.batches.results(whole)}
    assert results == {"a": "succeeded", "fail": "errored", "b": "succeeded"}, results
    assert reads.messages.batches.delete(whole).id == whole
    assert [b.id for b in reads.messages.batches.list()] == [cancelled]


run_openai()
run_anthropic()
