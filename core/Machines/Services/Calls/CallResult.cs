namespace DEngine;

/// <summary>How a call to the outside world has ended. The service gets it once for each call. See docs/guides/calls.md.</summary>
/// <typeparam name="TAnswer">What the call's handler returns.</typeparam>
public sealed class CallResult<TAnswer>
{
    private readonly TAnswer _answer;

    internal CallResult(string key, CallOutcome outcome, TAnswer answer, string? error) => (Key, Outcome, _answer, Error) = (key, outcome, answer, error);

    /// <summary>Under which the service has made the call.</summary>
    public string Key { get; }

    /// <summary>Answered, failed for good, or unknown.</summary>
    public CallOutcome Outcome { get; }

    /// <summary>What the handler has returned.</summary>
    /// <exception cref="InvalidOperationException">The call has no answer.</exception>
    public TAnswer Answer => Outcome == CallOutcome.Answered ? _answer
        : throw new InvalidOperationException($"The call has no answer, because its outcome is {Outcome}. Look at {nameof(Outcome)} first.");

    /// <summary>The first 1,000 characters of the handler's reason if the call has failed for good; else null.</summary>
    public string? Error { get; }

    /// <inheritdoc/>
    public override string ToString() => Outcome == CallOutcome.Unknown ? $"{Key}: {Outcome}" : $"{Key}: {Outcome} {Error ?? (object?)_answer}";
}
