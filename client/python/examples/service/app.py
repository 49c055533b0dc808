"""The backend of a product with an AI feature, made to be copied. README.md says how to run it.

Replace Store with your database, and signed_in with your sessions.
"""

import logging
import os
import secrets
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Annotated

import openai
import uvicorn
from fastapi import Cookie, Depends, FastAPI, Form, HTTPException, Request, Response
from fastapi.responses import PlainTextResponse, RedirectResponse, StreamingResponse
from fastapi.templating import Jinja2Templates
from governed import GovernedModel
from standardwebhooks import Webhook, WebhookVerificationError

import bursar
from bursar.control import Alert, TreeRow

log = logging.getLogger(__name__)

ACCOUNT = "quill"  # your own; your customers are entities in it
PLAN = "trial"
CREDIT = 100  # one credit in the API's amounts, since the metric has two decimals
MODEL_TIMEOUT_SECONDS = 60
DEMO_MODEL_URL = "http://127.0.0.1:7061/v1"  # the mock provider of `bursar dev`

# What a customer reads of an alert about its credits. Other alerts may tell of your costs.
NOTICES = {
    "budget.threshold_reached": "Your credits are running low.",
    "credit.low": "Your credits are running low.",
    "budget.exhausted": "Your credits are not enough for more calls.",
}


@dataclass(frozen=True)
class User:
    customer: str
    id: str


@dataclass
class Store:
    sessions: dict[str, User] = field(default_factory=dict)
    # By customer, and then by the webhook's id, so that a repeated delivery adds nothing.
    alerts: dict[str, dict[str, Alert]] = field(default_factory=dict)


@dataclass(frozen=True)
class Services:
    """What all requests share."""

    budgets: bursar.AsyncClient
    admin: bursar.AsyncAdmin
    provider: openai.AsyncOpenAI
    model: str
    webhook: Webhook | None
    store: Store


@asynccontextmanager
async def lifespan(_: FastAPI) -> AsyncIterator[dict[str, Services]]:
    """Makes the clients from the environment. They close after the last request, so that every call is recorded."""
    secret = os.environ.get("WEBHOOK_SECRET")
    webhook = Webhook(secret) if secret else None
    model = os.environ.get("MODEL", "demo")
    provider = openai.AsyncOpenAI(
        base_url=os.environ.get("MODEL_URL", DEMO_MODEL_URL),
        api_key=os.environ.get("MODEL_API_KEY", "demo"),
        timeout=MODEL_TIMEOUT_SECONDS,
        max_retries=0,  # the provider could bill a retry twice
    )
    async with bursar.AsyncClient() as budgets, bursar.AsyncAdmin() as admin, provider:
        yield {"services": Services(budgets, admin, provider, model, webhook, Store())}


app = FastAPI(lifespan=lifespan)
templates = Jinja2Templates(Path(__file__).parent / "templates")  # which escapes all values in .html files


async def shared_services(request: Request) -> Services:
    services: Services = request.state.services
    return services


Shared = Annotated[Services, Depends(shared_services)]


async def signed_in(services: Shared, session: Annotated[str, Cookie()] = "") -> User:
    """Returns the session's user. Never pass a customer's or a user's id from a request on to Bursar."""
    user = services.store.sessions.get(session)
    if user is None:
        raise HTTPException(401, "Sign up first.")
    return user


SignedIn = Annotated[User, Depends(signed_in)]


async def governed_model(services: Shared, user: SignedIn) -> AsyncIterator[GovernedModel]:
    """Gives a route the model. The request lasts until its calls are settled, even if the caller has disconnected."""
    model = GovernedModel(services.budgets, services.provider, services.model, user.customer, user.id)
    try:
        yield model
    finally:
        await model.finish()


Model = Annotated[GovernedModel, Depends(governed_model)]


@app.get("/")
async def home(request: Request) -> Response:
    return templates.TemplateResponse(request, "signup.html")


def new_owner() -> User:
    customer = f"cus-{secrets.token_hex(8)}"
    return User(customer, f"{customer}-owner")  # ids are unique in the account


@app.post("/signup")
async def sign_up(
    services: Shared, company: Annotated[str, Form(max_length=50)], session: Annotated[str, Cookie()] = ""
) -> Response:
    """Creates a customer with its plan and its first user, all or nothing.

    A user who is signed in repeats the call with the same ids, which grants no new credits.
    """
    user = services.store.sessions.get(session) or new_owner()
    try:
        await services.admin.sync_entities(
            ACCOUNT, user.customer, {"name": company, "plan": PLAN, "entities": [{"id": user.id, "type": "user"}]}
        )
    except bursar.ProblemError as error:
        for invalid in error.problem.get("errors", []):
            if invalid["field"] == "name":
                raise HTTPException(422, invalid["message"]) from None
        raise
    services.store.sessions.pop(session, None)
    session = secrets.token_urlsafe()
    services.store.sessions[session] = user
    response = RedirectResponse("/usage", 303)
    response.set_cookie("session", session, httponly=True, samesite="strict")
    return response


@app.post("/ask")
async def ask(model: Model, prompt: Annotated[str, Form(max_length=10_000)]) -> Response:
    text = await model.stream(prompt)
    return StreamingResponse(text, media_type="text/plain", headers={"X-Content-Type-Options": "nosniff"})


@app.get("/usage")
async def usage(request: Request, services: Shared, user: SignedIn) -> Response:
    """Shows a customer its tree: what everybody has used, and can still spend."""
    alerts = services.store.alerts.get(user.customer, {}).values()
    page = {
        "rows": await read_tree(services.admin, user.customer),
        "notices": [(alert["at"], NOTICES[alert["event"]]) for alert in alerts],
        "credit": CREDIT,
    }
    return templates.TemplateResponse(request, "usage.html", page)


async def read_tree(admin: bursar.AsyncAdmin, customer: str) -> list[TreeRow]:
    """Reads with an embed token, whose rows show nothing of your own budgets above the customer."""
    permissions = ["entity:read", "assignment:read", "usage:read"]
    view = await admin.create_embed(
        ACCOUNT, {"entity": customer, "capabilities": ["credits"], "permissions": permissions, "ttl_ms": 60_000}
    )
    async with bursar.AsyncAdmin(token=view["token"]) as viewer:
        tree = viewer.iter_tree(ACCOUNT, rows="entities", subtree=customer, capabilities=["credits"])
        return [row async for row in tree]


@app.post("/webhooks/bursar", status_code=204)
async def receive_alert(request: Request, services: Shared) -> None:
    """Keeps an alert about a customer's credits for its usage page, if Bursar has signed it."""
    if services.webhook is None:
        raise HTTPException(503, "WEBHOOK_SECRET is not set.")
    try:
        message = services.webhook.verify(await request.body(), dict(request.headers))
    except WebhookVerificationError:
        raise HTTPException(401, "The signature is invalid.") from None
    alert: Alert = message["data"]
    is_about_credits = alert["event"] in NOTICES and alert.get("capability") == "credits"
    is_about_a_customer = alert["entity"] == alert.get("customer")
    if is_about_credits and is_about_a_customer:
        services.store.alerts.setdefault(alert["entity"], {})[request.headers["webhook-id"]] = alert


@app.exception_handler(bursar.DeniedError)
async def refuse(_: Request, denied: bursar.DeniedError) -> Response:
    is_your_own_budget = denied.decision.get("above_customer")
    return PlainTextResponse("This feature is paused." if is_your_own_budget else denied.decision["message"], 429)


@app.exception_handler(bursar.UnavailableError)
async def ask_to_retry(_: Request, error: bursar.UnavailableError) -> Response:
    """Without a decision, the model is not called."""
    log.error("%s", error)
    return PlainTextResponse("Please retry.", 503)


@app.exception_handler(openai.APIError)
async def report_model_failure(_: Request, error: openai.APIError) -> Response:
    return PlainTextResponse("The model has failed.", 502)


if __name__ == "__main__":
    uvicorn.run(app, port=int(os.environ.get("PORT", "8000")))
