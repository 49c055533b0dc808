"""Stands in for LiteLLM's database: every key is valid, and belongs to the team that its second word names."""

from litellm.proxy._types import UserAPIKeyAuth


async def accept(request, api_key):
    return UserAPIKeyAuth(api_key=api_key, team_id=api_key.split("-")[1])
