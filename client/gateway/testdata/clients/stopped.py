"""Reads a stream of the Responses API that a budget ends, and prints the code of the error that OpenAI's client raises."""
import openai

try:
    for _ in openai.OpenAI().responses.create(model="demo", input="[[demo out=5000 rate=2000]]", stream=True):
        print("event")
except openai.APIError as e:
    print(e.code)
