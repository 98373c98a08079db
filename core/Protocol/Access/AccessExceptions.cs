namespace DEngine;

/// <summary>The cluster requires a login, and the caller has none that is valid, or TLS refuses a certificate. Nothing has happened.</summary>
public sealed class UnauthenticatedException(string message) : DEngineException(ErrorCodes.Unauthenticated, message);

/// <summary>The caller's roles do not allow the request. Nothing has happened.</summary>
public sealed class PermissionDeniedException(string message) : DEngineException(ErrorCodes.PermissionDenied, message);
