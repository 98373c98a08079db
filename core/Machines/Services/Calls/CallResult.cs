namespace DEngine;

/// <summary>
/// The result of an external call (a service's request to another system). The service receives it once for each call. See docs/guides/calls.md.
/// </summary>
/// <typeparam name="TAnswer">The type of the response that the call handler returns.</typeparam>
public sealed class CallResult<TAnswer>
{
    private readonly TAnswer _response;

    internal CallResult(string key, CallOutcome outcome, TAnswer response, string? error) => (Key, Outcome, _response, Error) = (key, outcome, response, error);

    /// <summary>Gets the idempotency key that the service specified when it made the external call.</summary>
    public string Key { get; }

    /// <summary>Gets the outcome of the call: it returned a response, it failed permanently, or its outcome is unknown.</summary>
    public CallOutcome Outcome { get; }

    /// <summary>Gets the response that your <c>ICallHandler</c> returned.</summary>
    /// <exception cref="InvalidOperationException">
    /// The call has no response, because <see cref="Outcome"/> is not <see cref="CallOutcome.Answered"/>.
    /// </exception>
    public TAnswer Answer => Outcome == CallOutcome.Answered ? _response
        : throw new InvalidOperationException($"The call has no answer, because its outcome is {Outcome}. Look at {nameof(Outcome)} first.");

    /// <summary>
    /// Gets the first 1,000 characters of the message of the <see cref="CallFailedException"/> if the external call failed permanently, or null otherwise.
    /// </summary>
    public string? Error { get; }

    /// <inheritdoc/>
    public override string ToString() => Outcome == CallOutcome.Unknown ? $"{Key}: {Outcome}" : $"{Key}: {Outcome} {Error ?? (object?)_response}";
}
