"""Makes calls with the clients of OpenAI and Anthropic.

Reads one JSON object a line: {"call", "url", "key", "model", "retries", "words"}. Prints {"text"} or {"error", "message"} for each.
With "words", the client leaves a stream after so many pieces.
"""

import itertools
import json
import sys

import anthropic
import openai

MESSAGES = [{"role": "user", "content": "Which colour has the sky?"}]


def chat(client, model):
    return [client.chat.completions.create(model=model, messages=MESSAGES).choices[0].message.content]


def chat_stream(client, model):
    with client.chat.completions.create(model=model, messages=MESSAGES, stream=True) as stream:
        yield from filter(None, (chunk.choices[0].delta.content for chunk in stream))


def responses(client, model):
    return [client.responses.create(model=model, input=MESSAGES).output_text]


def responses_stream(client, model):
    with client.responses.create(model=model, input=MESSAGES, stream=True) as stream:
        yield from (event.delta for event in stream if event.type == "response.output_text.delta")


def embeddings(client, model):
    return [str(client.embeddings.create(model=model, input="sky").data[0].embedding)]


def messages(client, model):
    return [client.messages.create(model=model, messages=MESSAGES, max_tokens=20).content[0].text]


def messages_stream(client, model):
    with client.messages.stream(model=model, messages=MESSAGES, max_tokens=20) as stream:
        yield from stream.text_stream


def run(call, url, key="key-of-ann", model="small", retries=0, words=None):
    if call.startswith("messages"):
        client = anthropic.Anthropic(base_url=url, api_key=key, max_retries=retries)
    else:
        client = openai.OpenAI(base_url=f"{url}/v1", api_key=key, max_retries=retries)
    with client:
        return "".join(itertools.islice(globals()[call](client, model), words))


for line in sys.stdin:
    try:
        result = {"text": run(**json.loads(line))}
    except Exception as error:
        result = {"error": type(error).__name__, "message": str(error)}
    print(json.dumps(result), flush=True)
