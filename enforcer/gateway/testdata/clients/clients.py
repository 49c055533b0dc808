"""The companies' own Python clients and LangChain's, told of the gateway by nothing but their URL and key in the environment.

Prints a line for each call: its name, and the input and output tokens that the client read; - where its API tells it none.
"""
import importlib.util

import anthropic
import openai

ask = [{"role": "user", "content": "Say something. [[demo out=7]]"}]
o, a = openai.OpenAI(), anthropic.Anthropic()


def say(name, text, used=None):
    assert text.startswith("This answer comes"), text
    print(name, *(used or "--"), flush=True)


r = o.chat.completions.create(model="demo", messages=ask)
say("chat", r.choices[0].message.content, (r.usage.prompt_tokens, r.usage.completion_tokens))
# Each chunk must have a choice: nobody asked for usage.
say("chat.stream", "".join(c.choices[0].delta.content or "" for c in o.chat.completions.create(model="demo", messages=ask, stream=True)))
chunks = list(o.chat.completions.create(model="demo", messages=ask, stream=True, stream_options={"include_usage": True}))
say("chat.stream.usage", "".join(d.delta.content or "" for c in chunks for d in c.choices), (chunks[-1].usage.prompt_tokens, chunks[-1].usage.completion_tokens))
first = o.responses.create(model="demo", input=ask[0]["content"])
say("responses", first.output_text, (first.usage.input_tokens, first.usage.output_tokens))
with o.responses.stream(model="demo", input=ask[0]["content"], previous_response_id=first.id) as s:
    s.until_done()
    r = s.get_final_response()
    say("responses.stream", r.output_text, (r.usage.input_tokens, r.usage.output_tokens))
r = o.audio.transcriptions.create(model="demo", file=("talk.mp3", bytes(5000)))
say("transcription", r.text, (r.usage.input_tokens, r.usage.output_tokens))
r = o.images.edit(model="demo", prompt="Brighter.", image=[("a.png", b"a"), ("b.png", b"b")])
print("images.edit", r.usage.input_tokens, r.usage.output_tokens)
assert "demo" in [m.id for m in o.models.list()]

r = a.messages.create(model="demo", max_tokens=99, messages=ask)
say("messages", r.content[0].text, (r.usage.input_tokens, r.usage.output_tokens))
with a.messages.stream(model="demo", max_tokens=99, messages=ask) as s:
    r = s.get_final_message()
    say("messages.stream", r.content[0].text, (r.usage.input_tokens, r.usage.output_tokens))
a.messages.count_tokens(model="demo", messages=ask)

if importlib.util.find_spec("langchain_openai"):
    from langchain_openai import ChatOpenAI

    r = ChatOpenAI(model="demo").invoke(ask[0]["content"])
    say("langchain", r.text, (r.usage_metadata["input_tokens"], r.usage_metadata["output_tokens"]))
    say("langchain.stream", "".join(c.text for c in ChatOpenAI(model="demo").stream(ask[0]["content"])))
