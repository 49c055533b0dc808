# Code generated from the OpenAPI document. DO NOT EDIT.
"""A subclass of ProblemError for each error code."""

from .errors import ProblemError

__all__ = [
    "AlreadyExistsError",
    "BadCredentialsError",
    "ConflictError",
    "ForbiddenError",
    "InvalidRequestError",
    "MethodNotAllowedError",
    "NotFoundError",
    "OverloadedError",
    "ReservationExpiredError",
    "ReservationUnknownError",
    "SecondFactorRequiredError",
    "TooLargeError",
    "UnauthorizedError",
]


class AlreadyExistsError(ProblemError):
    """An error response with the code already_exists."""


class BadCredentialsError(ProblemError):
    """An error response with the code bad_credentials."""


class ConflictError(ProblemError):
    """An error response with the code conflict."""


class ForbiddenError(ProblemError):
    """An error response with the code forbidden."""


class InvalidRequestError(ProblemError):
    """An error response with the code invalid_request."""


class MethodNotAllowedError(ProblemError):
    """An error response with the code method_not_allowed."""


class NotFoundError(ProblemError):
    """An error response with the code not_found."""


class OverloadedError(ProblemError):
    """An error response with the code overloaded."""


class ReservationExpiredError(ProblemError):
    """An error response with the code reservation_expired."""


class ReservationUnknownError(ProblemError):
    """An error response with the code reservation_unknown."""


class SecondFactorRequiredError(ProblemError):
    """An error response with the code second_factor_required."""


class TooLargeError(ProblemError):
    """An error response with the code too_large."""


class UnauthorizedError(ProblemError):
    """An error response with the code unauthorized."""


BY_CODE: dict[str, type[ProblemError]] = {
    "already_exists": AlreadyExistsError,
    "bad_credentials": BadCredentialsError,
    "conflict": ConflictError,
    "forbidden": ForbiddenError,
    "invalid_request": InvalidRequestError,
    "method_not_allowed": MethodNotAllowedError,
    "not_found": NotFoundError,
    "overloaded": OverloadedError,
    "reservation_expired": ReservationExpiredError,
    "reservation_unknown": ReservationUnknownError,
    "second_factor_required": SecondFactorRequiredError,
    "too_large": TooLargeError,
    "unauthorized": UnauthorizedError,
}
