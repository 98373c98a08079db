namespace DEngine;

/// <summary>A proposal, a read or an order about the members at a <see cref="RawNode"/>. Look at it after each step.</summary>
public sealed class RawRequest
{
    internal RawRequest()
    {
    }

    /// <summary>What has become of it. It changes once.</summary>
    public RawOutcome Outcome { get; internal set; }

    /// <summary>The state machine's reply to a proposal that is <see cref="RawOutcome.Done"/>.</summary>
    public ReadOnlyMemory<byte> Reply { get; internal set; }

    /// <summary>Why it was <see cref="RawOutcome.Refused"/>, such as "NoLeader", "Overloaded" or "Malformed"; or what an order was last waiting for; otherwise null.</summary>
    public string? Reason { get; internal set; }
}

/// <summary>What has become of a <see cref="RawRequest"/>.</summary>
public enum RawOutcome
{
    /// <summary>It has no answer yet.</summary>
    Pending,

    /// <summary>The command was applied, exactly once; the state machine may be read now; or the members are as ordered.</summary>
    Done,

    /// <summary>Nothing has happened, and nothing will.</summary>
    Refused,

    /// <summary>The command may have been applied, or may still be, at most once. An order may be given again.</summary>
    Unknown,
}
