namespace DEngine.Protocol.Wire;

/// <summary>Specifies in which of its sender's terms a message may be sent (M1).</summary>
/// <param name="First">The term that the sender must have reached. An earlier term violates an invariant.</param>
/// <param name="IsOnly">
/// Whether the message is dropped if the sender is in a later term. The receiver would ignore it, and it is safer not to send a stale vote, vote request or
/// acknowledgment.
/// </param>
internal readonly record struct TermRule(long First, bool IsOnly)
{
    /// <summary>The rule for a message that refers to no term, or to another node's term.</summary>
    public static TermRule Any => default;

    /// <summary>
    /// Returns the rule for a message that may be sent in a term or in any later one. The sender may have reached a later term by the end of the pass.
    /// </summary>
    public static TermRule From(long term) => new(term, IsOnly: false);

    /// <summary>Returns the rule for a message that may be sent only in one term.</summary>
    public static TermRule Only(long term) => new(term, IsOnly: true);
}
