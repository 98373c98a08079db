namespace DEngine;

/// <summary>
/// The exception that is thrown when the cluster requires authentication and the caller has no valid credentials, or when a TLS certificate is rejected. The
/// request had no effect.
/// </summary>
/// <param name="message">The error message.</param>
public sealed class UnauthenticatedException(string message) : DEngineException(ErrorCodes.Unauthenticated, message);

/// <summary>The exception that is thrown when the caller's roles do not permit the request. The request had no effect.</summary>
/// <param name="message">The error message.</param>
public sealed class PermissionDeniedException(string message) : DEngineException(ErrorCodes.PermissionDenied, message);
