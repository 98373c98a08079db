namespace DEngine;

/// <summary>What an <see cref="ICallHandler{TRequest, TAnswer}"/> knows about a call beside its request.</summary>
public sealed record CallAttempt
{
    /// <summary>The key that the service has given the call. Pass it to the other system, so that a repeat has no second effect.</summary>
    public required string Key { get; init; }

    /// <summary>The cluster's date when the service made the call.</summary>
    public DateTimeOffset Date { get; init; }

    /// <summary>1, and one more for each failure of this call on this node. Another node may have made the call before, so 1 does not mean that it is new.</summary>
    public int Number { get; init; } = 1;
}
