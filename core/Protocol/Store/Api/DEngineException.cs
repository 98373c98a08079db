namespace DEngine;

/// <summary>
/// The base class of the exceptions that are thrown when a DEngine request fails. The derived type indicates whether the request may have taken effect, and
/// what to do next.
/// </summary>
public abstract class DEngineException : Exception
{
    private protected DEngineException(string code, string message, Exception? inner = null)
        : base(message, inner) => Code = code;

    /// <summary>Gets the machine-readable error code, which is one of the <see cref="ErrorCodes"/>. The HTTP API uses the same codes.</summary>
    public string Code { get; }

    /// <inheritdoc cref="Protocol.Messages.Rejection.IsQuotaOrShare"/>
    internal bool IsQuotaOrShare { get; init; }

    /// <inheritdoc cref="Protocol.Messages.Rejection.IsOwnQuota"/>
    internal bool IsConfiguredQuota { get; init; }
}

/// <summary>The exception that is thrown when a request is invalid, and must be corrected before it is retried. The request had no effect.</summary>
/// <param name="message">The error message.</param>
/// <param name="code">The error code, which is one of the <see cref="ErrorCodes"/>.</param>
public sealed class InvalidRequestException(string message, string code = ErrorCodes.InvalidRequest) : DEngineException(code, message)
{
    /// <summary>Whether the message reveals the application's data or configuration, and so must not be shown to its end users.</summary>
    internal bool IsConfidential { get; init; }
}
