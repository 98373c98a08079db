using DEngine.Protocol.Client;

namespace DEngine;

/// <summary>A request was not carried out as asked. The subclass says whether anything may have happened and what to do next.</summary>
public abstract class DEngineException : Exception
{
    private protected DEngineException(string code, string message, Exception? inner = null)
        : base(message, inner) => Code = code;

    /// <summary>One of <see cref="ErrorCodes"/>: for programs, and the same over HTTP.</summary>
    public string Code { get; }

    /// <summary>The outcome of a command whose refusal has named no cause, as that of a release before 0.5; otherwise null.</summary>
    internal OperationOutcome? UnexplainedOutcome { get; set; }

    /// <inheritdoc cref="Protocol.Messages.Refusal.IsOfQuota"/>
    internal bool IsOfQuota { get; init; }

    /// <inheritdoc cref="Protocol.Messages.Refusal.IsOwnQuota"/>
    internal bool IsOfOwnQuota { get; init; }
}

/// <summary>The request can never succeed as it is: mend it. Nothing has changed.</summary>
public sealed class InvalidRequestException(string message, string code = ErrorCodes.InvalidRequest) : DEngineException(code, message)
{
    /// <summary>The message names what the application has stored or set up, so it is not for the application's visitors.</summary>
    internal bool IsConfidential { get; init; }
}
