"""What needs no LiteLLM. cmd/bursar/e2e/litellm runs the callback in a real proxy."""

import base64
import hashlib
from types import SimpleNamespace

from bursar import _litellm_call as call


def test_entities_are_those_of_the_import():
    auth = SimpleNamespace(org_id="eng", team_id="search", user_id="bob smith")
    assert call.place_of(auth, "acme")["entities"] == [
        "org:eng",
        "team:search",
        "team:search:user:~7e50351d7a4c51161920af1a3526e79e",
    ]
    assert call.place_of(SimpleNamespace(user_id="ada"), "acme")["entities"] == ["user:ada"]
    assert call.place_of(SimpleNamespace(), "acme")["entities"] == ["acme"]


def test_only_the_key_that_litellm_accepted_is_sent():
    auth = SimpleNamespace(api_key=hashlib.sha256(b"sk-mine").hexdigest())
    headers = {"x-api-key": "sk-a-providers"}
    assert call.secret_of(auth, {"secret_fields": {"raw_headers": headers}}) is None
    headers["authorization"] = "Bearer sk-mine"
    assert call.secret_of(auth, {"secret_fields": {"raw_headers": headers}}) == "sk-mine"


def test_a_prompt_counts_by_its_bytes_and_an_image_does_not():
    assert 3_000 < call.most_input({"messages": [{"role": "user", "content": "語" * 1_000}]}) < 3_100
    for image in ({"image_url": {"url": "A" * 10**6}}, {"source": {"type": "base64", "data": "A" * 10**6}}):
        assert 0 < call.most_input({"messages": [{"content": [image]}]}) - call.MEDIA_TOKENS < 100


def test_the_output_limit_is_found_in_every_api():
    for request in ({"max_tokens": "70"}, {"max_output_tokens": 70.0}, {"generationConfig": {"maxOutputTokens": 70}}):
        assert call.output_limit(request) == 70
    assert call.output_limit({"max_tokens": -1}) == call.output_limit({"max_tokens": float("inf")}) == 0
    assert call.choices({"n": 3, "prompt": ["a", "b"]}) == 6


def test_a_request_is_tagged_whatever_its_caller_sent_as_metadata():
    for data in ({}, {"metadata": None}, {"litellm_metadata": None, "metadata": {}}, {"litellm_metadata": "text"}):
        assert call.put_tag(data) == call.metadata(data, call.TAG)
    data = {"litellm_metadata": {call.TAG: "chosen"}, "metadata": {}}
    assert call.put_tag(data) == call.metadata(data, call.TAG) != "chosen"
    assert data["metadata"] == {}


def test_a_request_without_a_model_is_free_only_if_it_manages_what_is_stored() -> None:
    for managing in ("acreate_file", "afile_content", "aget_responses", "acancel_batch", "avideo_content"):
        assert call.is_free({}, managing)
    for working in ("acreate_batch", "asearch", "avideo_remix", "agenerate_content", "pass_through_endpoint", "anew"):
        assert not call.is_free({}, working)
    assert call.is_free({"model": "chat"}, "aretrieve_batch")


def test_a_batch_is_one_event_under_each_of_its_ids() -> None:
    def encoded(text: str) -> str:
        return base64.urlsafe_b64encode(text.encode()).decode().rstrip("=")

    routed = "batch_" + encoded("litellm:batch_1;model,listed")
    managed = encoded("litellm_proxy;model_id:7;llm_batch_id:batch_1")
    assert len({call.batch_event_id(name) for name in ("batch_1", routed, managed)}) == 1
    assert call.batch_event_id("batch_1") != call.batch_event_id("batch_2")
