"""Streams with OpenAI's and Anthropic's SDKs for Python. See the script install."""

import sys

import anthropic
import openai

url = sys.argv[1]
gpt = openai.OpenAI(base_url=url + "/v1", api_key="acme", max_retries=0)
claude = anthropic.Anthropic(base_url=url, api_key="acme", max_retries=0)


def stream(api: str, model: str, prompt: str) -> str:
    if api == "chat":
        chunks = gpt.chat.completions.create(model=model, messages=[{"role": "user", "content": prompt}], stream=True)
        return "".join(choice.delta.content or "" for chunk in chunks for choice in chunk.choices)
    if api == "responses":
        with gpt.responses.stream(model=model, input=prompt) as events:
            return events.get_final_response().output_text
    with claude.messages.stream(model=model, max_tokens=99, messages=[{"role": "user", "content": prompt}]) as message:
        return message.get_final_text()


for call in sys.argv[2:]:
    try:
        print(stream(*call.split("/")))
    except Exception as error:
        print("ERROR", *str(error).split())
