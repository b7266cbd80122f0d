"""An MCP client and server of the SDK for Python. sdks.ts describes the arguments and commands."""

import asyncio
import json
import logging
import os
import socket
import sys
from contextlib import AsyncExitStack

import httpx2
import uvicorn
from mcp import Client, types
from mcp.client.auth import OAuthClientProvider
from mcp.client.streamable_http import streamable_http_client
from mcp.server.mcpserver import MCPServer
from mcp.shared.auth import AuthorizationCodeResult, OAuthClientMetadata


def say(text):
    print(json.dumps(text), flush=True)


async def next_command():
    line = await asyncio.to_thread(sys.stdin.readline)
    if line == "":
        os._exit(0)
    return json.loads(line)


async def serve(name):
    """This server speaks both versions."""
    server = MCPServer(name)

    def add(tool):
        server.add_tool(lambda: f"{name} {tool}", name=tool)

    for tool in ("search", "read_page", "delete_page"):
        add(tool)
    listener = socket.create_server(("127.0.0.1", 0))
    say(f"http://127.0.0.1:{listener.getsockname()[1]}")
    config = uvicorn.Config(server.streamable_http_app(), log_level="critical")
    await asyncio.gather(uvicorn.Server(config).serve([listener]), next_command())


class Login:
    """Keeps what a login brings, and plays the user's browser."""

    tokens = client = result = None

    async def get_tokens(self):
        return self.tokens

    async def set_tokens(self, tokens):
        self.tokens = tokens

    async def get_client_info(self):
        return self.client

    async def set_client_info(self, client):
        self.client = client

    async def browse(self, url):
        async with httpx2.AsyncClient(trust_env=False) as browser:
            query = httpx2.URL((await browser.get(url)).headers["location"]).params
        self.result = AuthorizationCodeResult(code=query["code"], state=query["state"])

    async def callback(self):
        return self.result


def oauth(url):
    login = Login()
    metadata = OAuthClientMetadata(redirect_uris=["http://127.0.0.1/callback"])
    return OAuthClientProvider(url, metadata, login, login.browse, login.callback)


async def run_session(url, version, key):
    news = asyncio.Event()

    async def on_message(message):
        if isinstance(message, types.ToolListChangedNotification):
            news.set()

    async with AsyncExitStack() as stack:
        auth = oauth(url) if key == "oauth" else None
        http = httpx2.AsyncClient(headers={"X-Api-Key": key}, auth=auth, timeout=None, trust_env=False)
        transport = streamable_http_client(url, http_client=await stack.enter_async_context(http))
        mode = "auto" if version == "2026-07-28" else "legacy"
        client = await stack.enter_async_context(Client(transport, mode=mode, message_handler=on_message, cache=None))
        wait_for_news = news.wait
        say(client.protocol_version)
        while (words := await next_command())[0] != "close":
            try:
                if words[0] == "list":
                    say(" ".join(await tool_names(client)))
                elif words[0] == "call":
                    arguments = json.loads(words[2]) if len(words) > 2 else {}
                    say((await client.call_tool(words[1], arguments)).content[0].text)
                elif words[0] == "listen":
                    if client.protocol_version == "2026-07-28":
                        events = await stack.enter_async_context(client.listen(tools_list_changed=True))
                        wait_for_news = aiter(events).__anext__
                    say("listening")
                else:
                    await wait_for_news()
                    say("tools changed")
            except Exception as error:
                say(f"error: {error!r}")


async def tool_names(client):
    names, cursor = [], None
    while True:
        page = await client.list_tools(cursor=cursor)
        names += [tool.name for tool in page.tools]
        if (cursor := page.next_cursor) is None:
            return names


async def run_client():
    while True:
        words = await next_command()
        try:
            if words[0] == "connect":
                await run_session(*words[1:])
            say("closed")
        except Exception as error:
            say(f"error: {error!r}")


logging.disable()
asyncio.run(serve(sys.argv[2]) if sys.argv[1] == "server" else run_client())
