// Code generated from the OpenAPI document. DO NOT EDIT.

import { ProblemError } from "./errors.js";

/** An error response with the code already_exists. */
export class AlreadyExistsError extends ProblemError {
  override name = "AlreadyExistsError";
}

/** An error response with the code bad_credentials. */
export class BadCredentialsError extends ProblemError {
  override name = "BadCredentialsError";
}

/** An error response with the code conflict. */
export class ConflictError extends ProblemError {
  override name = "ConflictError";
}

/** An error response with the code forbidden. */
export class ForbiddenError extends ProblemError {
  override name = "ForbiddenError";
}

/** An error response with the code invalid_request. */
export class InvalidRequestError extends ProblemError {
  override name = "InvalidRequestError";
}

/** An error response with the code method_not_allowed. */
export class MethodNotAllowedError extends ProblemError {
  override name = "MethodNotAllowedError";
}

/** An error response with the code not_found. */
export class NotFoundError extends ProblemError {
  override name = "NotFoundError";
}

/** An error response with the code overloaded. */
export class OverloadedError extends ProblemError {
  override name = "OverloadedError";
}

/** An error response with the code reservation_expired. */
export class ReservationExpiredError extends ProblemError {
  override name = "ReservationExpiredError";
}

/** An error response with the code reservation_unknown. */
export class ReservationUnknownError extends ProblemError {
  override name = "ReservationUnknownError";
}

/** An error response with the code second_factor_required. */
export class SecondFactorRequiredError extends ProblemError {
  override name = "SecondFactorRequiredError";
}

/** An error response with the code too_large. */
export class TooLargeError extends ProblemError {
  override name = "TooLargeError";
}

/** An error response with the code unauthorized. */
export class UnauthorizedError extends ProblemError {
  override name = "UnauthorizedError";
}

export const problemClasses: ReadonlyMap<string, typeof ProblemError> = new Map([
  ["already_exists", AlreadyExistsError],
  ["bad_credentials", BadCredentialsError],
  ["conflict", ConflictError],
  ["forbidden", ForbiddenError],
  ["invalid_request", InvalidRequestError],
  ["method_not_allowed", MethodNotAllowedError],
  ["not_found", NotFoundError],
  ["overloaded", OverloadedError],
  ["reservation_expired", ReservationExpiredError],
  ["reservation_unknown", ReservationUnknownError],
  ["second_factor_required", SecondFactorRequiredError],
  ["too_large", TooLargeError],
  ["unauthorized", UnauthorizedError],
]);
