namespace DEngine;

/// <summary>
/// Tracks a proposal, a read, a membership change or a leadership transfer on a <see cref="RawNode"/>. Check <see cref="Outcome"/> after each call to
/// <see cref="RawNode.Step"/>.
/// </summary>
public sealed class RawRequest
{
    internal RawRequest()
    {
    }

    /// <summary>Gets the outcome of the request. It is initially <see cref="RawOutcome.Pending"/>, and changes only once.</summary>
    public RawOutcome Outcome { get; internal set; }

    /// <summary>Gets the state machine's reply to a proposal whose outcome is <see cref="RawOutcome.Done"/>.</summary>
    public ReadOnlyMemory<byte> Reply { get; internal set; }

    /// <summary>
    /// Gets the reason for an outcome of <see cref="RawOutcome.Refused"/>, such as "NoLeader", "Overloaded" or "Malformed". For a membership change or
    /// leadership transfer with an unknown outcome, gets what it was last waiting for. Otherwise, the value is null.
    /// </summary>
    public string? Reason { get; internal set; }
}

/// <summary>Specifies the outcome of a <see cref="RawRequest"/>.</summary>
public enum RawOutcome
{
    /// <summary>The request has not completed yet.</summary>
    Pending,

    /// <summary>
    /// The request succeeded: the command was applied exactly once, the state machine can now be read, or the membership change or leadership transfer is
    /// complete.
    /// </summary>
    Done,

    /// <summary>The request was rejected. It has had no effect, and will have none.</summary>
    Refused,

    /// <summary>
    /// The outcome is unknown. A command may have been applied, or may still be applied, at most once. A membership change or leadership transfer can safely be
    /// retried.
    /// </summary>
    Unknown,
}
