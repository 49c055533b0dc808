"""The SDKs' own clients of Bedrock and Mantle call a mock, and their plain clients call it through the gateway. Both requests must be equal.

Arguments: the URLs of the gateway, of the mock's list of requests and of the mock. See cloud_clients_test.go.
"""
import json
import re
import sys
from urllib.request import urlopen

import anthropic
import openai
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from openai.providers import bedrock

url, requests, cloud = sys.argv[1:]
ID, SECRET, SESSION, REGION = "AKIDINVENTED", "invented/secret", "invented-session", "eu-west-1"
HELLO = [{"role": "user", "content": "Hello"}]


def last_request():
    """Verifies the signature of the mock's last request, and returns what AWS reads of that request."""
    r = json.load(urlopen(requests))[-1]
    header = {name.lower(): values[0] for name, values in r["Header"].items()}
    service, names, signature = re.search(r"/([\w-]+)/aws4_request, SignedHeaders=(\S+), Signature=(\w+)", header["authorization"]).groups()
    signed = AWSRequest("POST", cloud + r["URL"], data=r["Body"].encode(), headers={n: header[n] for n in names.split(";") if n != "host"})
    signed.context["timestamp"] = header["x-amz-date"]
    auth = SigV4Auth(Credentials(ID, SECRET, SESSION), service, REGION)
    assert auth.signature(auth.string_to_sign(signed, auth.canonical_request(signed)), signed) == signature, r["URL"]
    read = "content-type", "anthropic-version", "anthropic-beta", "x-amz-security-token", "x-api-key"
    return service, r["URL"], r["Body"], {name: header.get(name) for name in read}


def compare(direct, plain, call):
    for stream in False, True:
        sent = []
        for client in direct, plain:
            list(call(client, stream))
            sent.append(last_request())
        assert sent[0] == sent[1], sent
        print("equal:", *sent[0][:2])


for endpoint, model in ("runtime", "us.openai.gpt-9"), ("mantle", "openai.gpt-9"):
    direct = openai.OpenAI(provider=bedrock(
        endpoint=endpoint, region=REGION, base_url=cloud + "/openai/v1", access_key_id=ID, secret_access_key=SECRET, session_token=SESSION))
    plain = openai.OpenAI(base_url=url + "/v1", api_key="acme")
    compare(direct, plain, lambda c, stream: c.responses.create(
        model=model, input="Hello", reasoning={"effort": "high"}, prompt_cache_key="s", store=False, stream=stream))
    compare(direct, plain, lambda c, stream: c.chat.completions.create(
        model=model, messages=HELLO, stream=stream, stream_options={"include_usage": True} if stream else openai.omit))

direct = anthropic.AnthropicBedrockMantle(
    base_url=cloud + "/anthropic", aws_region=REGION, aws_access_key=ID, aws_secret_key=SECRET, aws_session_token=SESSION)
plain = anthropic.Anthropic(base_url=url, api_key="acme")
claude = {"model": "anthropic.claude-9", "max_tokens": 900, "messages": HELLO}
compare(direct, plain, lambda c, stream: c.messages.create(**claude, stream=stream))
compare(direct, plain, lambda c, stream: c.beta.messages.create(**claude, betas=["effort-2025-11-24"], stream=stream))
