"""The clients of the control plane."""

from ._operations import AsyncOperations, Operations


class Admin(Operations):
    """Configures budgets, keys and policies, and reads the ledger. Safe for threads.

    endpoints are base URLs of the control plane, such as http://127.0.0.1:7080. timeout is in seconds, for a request
    with all its tries. Reads, puts and deletes are retried. Other writes are retried only if no node can have acted on
    them; otherwise they raise UnavailableError with outcome_unknown.

    Without endpoints it reads BURSAR_ADMIN, and then also BURSAR_TOKEN unless it is given a token.

    A put replaces its object, but for the fields that stay if omitted; None clears those. With create_only it raises
    AlreadyExistsError if the object exists, and is retried like other writes.
    """


class AsyncAdmin(AsyncOperations):
    """Admin for asyncio. It may be used in several event loops."""
