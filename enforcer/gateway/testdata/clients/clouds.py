"""The clouds' own SDKs against the gateway: what each gets, and what it shows when a call is refused or breaks.

Arguments: the URLs of the gateway, of the test's controls and of the mock cloud. See cloud_clients_test.go.
"""
import json
import re
import sys
from urllib.request import urlopen

import anthropic
import boto3
import openai
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from botocore.exceptions import ClientError
from google import genai
from google.oauth2.credentials import Credentials as GoogleToken

url, control, cloud = sys.argv[1:]
KEY, CLAUDE = "acme", "us.anthropic.claude-9-v1:0"
PROFILE = "arn:aws:bedrock:us-east-1:123456789012:application-inference-profile/abc"

aws = boto3.client("bedrock-runtime", endpoint_url=url, region_name="us-east-1", aws_access_key_id=KEY, aws_secret_access_key="unused")
azure = openai.AzureOpenAI(azure_endpoint=url, api_key=KEY, api_version="2025-04-01-preview")
gemini = genai.Client(api_key=KEY, http_options={"base_url": url})
vertex = genai.Client(vertexai=True, project="mine", location="global", credentials=GoogleToken(KEY), http_options={"base_url": url})


def ask(prompt):
    return [{"role": "user", "content": prompt}]


# Each of these yields the pieces of a response's text.
def converse(model):
    def call(prompt, stream):
        request = {"modelId": model, "messages": ask([{"text": prompt}])}
        if not stream:
            yield aws.converse(**request)["output"]["message"]["content"][0]["text"]
            return
        events = aws.converse_stream(**request)["stream"]
        try:
            for event in events:
                yield event.get("contentBlockDelta", {}).get("delta", {}).get("text", "")
        finally:
            events.close()
    return call


def claude(client, model):
    def call(prompt, stream):
        response = client.messages.create(model=model, max_tokens=9000, messages=ask(prompt), stream=stream)
        if not stream:
            yield response.content[0].text
            return
        with response:
            yield from (event.delta.text for event in response if event.type == "content_block_delta")
    return call


def generate(client):
    def call(prompt, stream):
        if not stream:
            yield client.models.generate_content(model="gemini-9", contents=prompt).text
            return
        yield from (chunk.text or "" for chunk in client.models.generate_content_stream(model="gemini-9", contents=prompt))
    return call


def chat(prompt, stream):
    response = azure.chat.completions.create(model="prod", messages=ask(prompt), stream=stream)
    if not stream:
        yield response.choices[0].message.content
        return
    with response:
        yield from (chunk.choices[0].delta.content or "" for chunk in response)


CLIENTS = {
    "boto3": converse(CLAUDE),
    "boto3 by ARN": converse(PROFILE),
    "AnthropicBedrock": claude(anthropic.AnthropicBedrock(base_url=url, aws_access_key=KEY, aws_secret_key="unused", aws_region="us-east-1"), CLAUDE),
    "Anthropic at Bedrock": claude(anthropic.Anthropic(base_url=url, api_key=KEY), "claude-aws"),
    "AnthropicVertex": claude(anthropic.AnthropicVertex(base_url=url + "/v1", access_token=KEY, region="global", project_id="mine"), "claude-9@1"),
    "AnthropicFoundry": claude(anthropic.AnthropicFoundry(base_url=url + "/anthropic", api_key=KEY), "claude-foundry"),
    "AzureOpenAI": chat,
    "google-genai": generate(gemini),
    "google-genai on Vertex": generate(vertex),
}


def leave_room(tokens):
    """Sets the budget to so many more tokens; 0: no budget."""
    urlopen(f"{control}/room?tokens={tokens}").close()


def fails(name, what, pieces, says="", after_text=True):
    text = ""
    try:
        for piece in pieces:
            text += piece
    except Exception as e:
        print(f"{name}, {what}: {type(e).__name__}: {str(e)[:200]}")
        assert says in str(e) and bool(text) == after_text, (e, text[:50])
        if isinstance(e, ClientError):
            assert not e.response.get("ResponseMetadata", {}).get("RetryAttempts"), "boto3 has retried"
        return
    raise AssertionError(f"{name}, {what}: no error after {len(text)} characters")


for name, call in CLIENTS.items():
    leave_room(0)
    for stream in False, True:
        assert "".join(call("Hello", stream)) == " word" * 40, name
        print(f"{name}: whole")
    pieces = call("ENDLESS", True)
    next(filter(None, pieces))
    pieces.close()  # the client disconnects
    fails(name, "cut", call("CUT", True))
    if "Bedrock" in name or "boto3" in name:
        fails(name, "malformed frame", call("GARBLE", True), "malformed frame")
    leave_room(600)
    fails(name, "limit in the stream", call("ENDLESS", True), "team-a")
    leave_room(1)
    fails(name, "budget exceeded", call("Hello", False), "team-a", after_text=False)

signed = [r for r in json.load(urlopen(control + "/requests")) if r["URL"].startswith("/model/")]
assert any("%2F" in r["URL"] for r in signed)
for r in signed:
    header = {name.lower(): values[0] for name, values in r["Header"].items()}
    names, signature = re.search(r"SignedHeaders=(\S+), Signature=(\w+)", header["authorization"]).groups()
    request = AWSRequest("POST", cloud + r["URL"], data=r["Body"].encode(), headers={n: header[n] for n in names.split(";") if n != "host"})
    request.context["timestamp"] = header["x-amz-date"]
    auth = SigV4Auth(Credentials("AKIDINVENTED", "invented/secret", "invented-session"), "bedrock", "us-east-1")
    assert auth.signature(auth.string_to_sign(request, auth.canonical_request(request)), request) == signature, r["URL"]
    assert "x-amz-security-token" in names
print(f"botocore accepts {len(signed)} signatures")
