using System.Diagnostics.CodeAnalysis;

namespace DEngine;

/// <summary>Whether a node serves what it is asked, at one moment.</summary>
/// <param name="Leader">The leader, when the node is ready.</param>
/// <param name="Reason">What is wrong and what to do about it, when it is not.</param>
public sealed record Readiness(LeaderInfo? Leader, string? Reason)
{
    /// <summary>Whether requests are answered here rather than refused or kept waiting.</summary>
    [MemberNotNullWhen(true, nameof(Leader))]
    [MemberNotNullWhen(false, nameof(Reason))]
    public bool IsReady => Reason is null;
}
